/** msgpackr ships no declarations for this build. Its interface is that of the main entry. */
declare module "msgpackr/index-no-eval" {
  export { addExtension, Packr } from "msgpackr";
}
