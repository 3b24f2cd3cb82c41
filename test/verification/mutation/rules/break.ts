/** A break disables one part of a numbered rule. See RELIABILITY.md, "Each rule has a test". */
import type { Edit } from "../../planted/plant.ts";

export interface Break {
  readonly rule: string;
  /** What the edited code does. */
  readonly what: string;
  /** Unlike the edit of a plant, it can call neither `ran` nor `takeMark`. */
  readonly edit: Edit;
  /** The plain file of `npm test` that must fail. */
  readonly test: string;
}
