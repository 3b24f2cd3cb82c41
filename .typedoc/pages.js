/** Lays the reference out as one Markdown page for each entry, with a list of its names at the top. */
import { Comment, CommentTag, Converter, ReflectionKind } from "typedoc";
import { MarkdownPageEvent, MarkdownTheme, ModuleRouter } from "typedoc-plugin-markdown";

export const unexportedGroup = "Referenced, but not exported";

const notice = `This page is generated from the doc comments by \`npm run api:update\`.
[API](../API.md) lists all entries, and has the rules that all calls share.`;

/** Puts `quorate/inspector/browser` into `inspector-browser.md`. */
class EntryRouter extends ModuleRouter {
  getIdealBaseName(reflection) {
    if (!reflection.kindOf(ReflectionKind.Module)) return super.getIdealBaseName(reflection);
    return reflection.name.replace("quorate/", "").replaceAll("/", "-");
  }
}

/** Leaves out the sections that only repeat a signature, and keeps the comments on its parameters and its result. */
class CompactTheme extends MarkdownTheme {
  getRenderContext(page) {
    const context = super.getRenderContext(page);
    const textOf = (parts) => context.helpers.getCommentParts(parts);
    context.partials.inheritance = () => "";
    context.partials.signatureReturns = ({ parameters = [], comment }) => {
      const lines = parameters
        .filter((parameter) => parameter.comment?.summary.length > 0)
        .map((parameter) => `- \`${parameter.name}\`: ${textOf(parameter.comment.summary)}`);
      const result = comment?.getTag("@returns");
      if (result !== undefined) lines.push(`**Returns** ${textOf(result.content)}`);
      return lines.join("\n\n");
    };
    return context;
  }
}

/** A type of the simulator is derived from the messages between nodes, which are no interface for programs. */
function isWireFormat(declaration) {
  const path = declaration.project.getSymbolIdFromReflection(declaration)?.packagePath ?? "";
  return declaration.parent.name === "quorate/simulation" && /^(protocol|machines)\//.test(path);
}

/** The declarations that appear while TypeDoc resolves are those that the plugin for missing exports adds. */
function groupUnexported(converter) {
  const declarationsOf = ({ project }) => project.children.flatMap((entry) => entry.children ?? []);
  let exported;
  converter.on(Converter.EVENT_RESOLVE_BEGIN, (context) => (exported = new Set(declarationsOf(context))), Infinity);
  converter.on(Converter.EVENT_RESOLVE_BEGIN, (context) => {
    for (const declaration of declarationsOf(context).filter((one) => !exported.has(one))) {
      if (isWireFormat(declaration)) {
        context.project.removeReflection(declaration);
        continue;
      }
      declaration.comment ??= new Comment();
      declaration.comment.blockTags.push(new CommentTag("@group", [{ kind: "text", text: unexportedGroup }]));
    }
  });
}

function contentsOf(entry, router) {
  const linkTo = (child) => `[${child.name}](#${router.getAnchor(child)})`;
  return (entry.groups ?? [])
    .filter(({ title }) => title !== unexportedGroup)
    .map(({ title, children }) => `- **${title}:** ${children.map(linkTo).join(", ")}`)
    .join("\n");
}

/** @param {import("typedoc").Application} application */
export function layOutPages({ converter, renderer }) {
  groupUnexported(converter);
  renderer.defineRouter("entry", EntryRouter);
  renderer.defineTheme("compact", CompactTheme);
  renderer.on(MarkdownPageEvent.END, (page) => {
    const contents = page.model.isProject() ? "" : contentsOf(page.model, renderer.router);
    page.contents = page.contents
      .replaceAll(/^<a id="[^"]+"><\/a>\n\n(?=#{4})/gm, "")
      .replace(/^# .*/, (title) => `${title}\n\n${notice}\n\n${contents}`.trimEnd())
      .replaceAll(/^#+ (Throws|Example)\n\n(```)?/gm, (_, tag, code) => (code ? `${tag}:\n\n${code}` : `**${tag}** `));
  });
}
