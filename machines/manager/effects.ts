/** The effects of the manager's chart with their parameters: its answers to calls, and its questions to other nodes. */
import type { ErrorCode } from "#common/errors";
import { answerOk, refuse, refuseCall, removedMessage } from "./context.ts";
import type { CallAnswerParams, AskClusterParams, ManagerContext, WaitParams } from "./types.ts";
import { type ManagerArgs, on, withState } from "./setup.ts";

export const confirmChange = { type: "answer", params: ({ context }: ManagerArgs) => answerOk(context) } as const;

/** Answers the call whose change is under way with an error. */
export function failChange(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: ({ context }: ManagerArgs): CallAnswerParams => refuse(context, code, message(context)),
  } as const;
}

/** Answers a new call with an error, and begins no change. */
function rejectCall(code: ErrorCode, message: (context: ManagerContext) => string) {
  return {
    type: "answer",
    params: on<"enable" | "join", CallAnswerParams>((context, event) => refuseCall(event, code, message(context))),
  } as const;
}

const clusterOf = (context: ManagerContext): string => context.record?.state?.id ?? "";
export const refuseSelf = rejectCall(
  "INVALID_ARGUMENT",
  ({ self }) => `node ${self} cannot join itself; name another node`,
);
export const refuseBusy = rejectCall(
  "CHANGE_IN_PROGRESS",
  ({ self }) => `node ${self} is busy with another change; ask again`,
);
export const refuseEnabled = rejectCall(
  "ALREADY_ENABLED",
  (context) => `node ${context.self} is in cluster ${clusterOf(context)}`,
);
export const refuseRemoved = rejectCall("NOT_A_MEMBER", (context) => removedMessage(context.self, clusterOf(context)));
export const refuseLoading = rejectCall("UNAVAILABLE", ({ self }) => `node ${self} is starting; ask again`);

export const spreadNews = { type: "spread", params: withState((_, state) => ({ state })) } as const;
export const askAll = { type: "askCluster", params: { node: "" } } as const;
/** A first member has no caller to tell, so it reports the refusal and tries again. */
export const reportRefusal = {
  type: "reportWait",
  params: on<"joinAnswered", WaitParams>((_, { message }) => ({ reason: message })),
} as const;
export const askTarget = {
  type: "askCluster",
  params: ({ context }: ManagerArgs): AskClusterParams => ({ node: context.change?.target ?? "" }),
} as const;
