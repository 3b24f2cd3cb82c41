/** The cells that the exchange's chart leaves empty; see machines/peer/cells. A test holds this table to the machine. */
import type { EmptyCells } from "../empty-cells.ts";
import type { ExchangeEvent } from "./types.ts";

/** Where an event can find it; the other states are left within the step that enters them. */
export const exchangeConfigurations = [
  "asking",
  "verifying",
  "comparing.questioning",
  "comparing.reading",
  "pulling.fetching",
  "pulling.storing",
  "deleting",
  "complete",
  "failed",
  "corrupted",
] as const;
export type ExchangeConfiguration = (typeof exchangeConfigurations)[number];

type ExchangeCells = EmptyCells<ExchangeConfiguration>;

const ended = ["complete", "failed", "corrupted"] as const;

function except(...handled: readonly ExchangeConfiguration[]): readonly ExchangeConfiguration[] {
  return exchangeConfigurations.filter((configuration) => !handled.includes(configuration));
}

function ignored(name: string, why: string, where: readonly ExchangeConfiguration[]): ExchangeCells {
  return { kind: "ignored", name, why, where };
}

/** The host does one thing at a time, and answers only what the state it is in has asked for. */
function unasked(where: ExchangeConfiguration): readonly ExchangeCells[] {
  return [
    ignored("ignoreUnasked", "the disk's answer to a state that was left; the next one asks anew", except(where)),
  ];
}

const roundEnded: readonly ExchangeCells[] = [
  ignored("ignoreEndedRound", "raised by the machine itself, and only while peers are asked", except("asking")),
];
const afterEnd: readonly ExchangeCells[] = [
  ignored("ignoreAfterEnd", "how the exchange went is told already; the peer begins another one", ended),
];

export const exchangeEmptyCells: {
  readonly [T in ExchangeEvent["type"] | "quorumMet" | "timeout"]: readonly ExchangeCells[];
} = {
  reply: [
    ignored(
      "ignoreLateReply",
      "to a question that is answered, or given up: nobody is asked in this state",
      except("asking", "comparing.questioning", "pulling.fetching"),
    ),
  ],
  quorumMet: roundEnded,
  timeout: roundEnded,
  upperVerified: unasked("verifying"),
  pagesRead: unasked("comparing.reading"),
  stored: unasked("pulling.storing"),
  surplusDeleted: unasked("deleting"),
  failed: afterEnd,
  corrupted: afterEnd,
};
