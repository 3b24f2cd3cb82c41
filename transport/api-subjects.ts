/**
 * The subjects of the gateway. Callers write them by hand, so they are a released interface.
 *
 *   quorate.<cluster>.api.<user>.<call>     from callers to one of the gateways
 *   quorate.<cluster>.inbox.<user>.>        replies to that user
 *   quorate.<cluster>.receipt.<gateway>.*   tell a gateway whether a message of its own has arrived
 *   $SRV.<verb>[.<service>[.<id>]]          discovery of NATS services
 */
import { anyUser, isName } from "#protocol/identifiers";
import { checkName } from "./subjects.ts";

/**
 * A reply subject is short, and has only printable ASCII. Other bytes could grow when they are decoded, and a server
 * closes the connection that sends it too long a line.
 */
const maxReplyLength = 512;
const printable = /^[!-~]+$/;

function isBelow(prefix: string, reply: string): boolean {
  return reply.length <= maxReplyLength && reply.startsWith(`${prefix}.`) && printable.test(reply);
}

/** Whether a reply subject has the prefix that NATS clients use by default. */
function isDefaultInbox(reply: string): boolean {
  return isBelow("_INBOX", reply);
}

export function discoverySubjects(service: string, id: string): string[] {
  return ["$SRV.*", `$SRV.*.${service}`, `$SRV.*.${service}.${id}`];
}

export function verbIn(discoverySubject: string): string {
  return discoverySubject.split(".")[1] ?? "";
}

export class ApiSubjects {
  /** What a gateway subscribes to. It covers calls with a dot, so that they get an error too. */
  readonly requests: string;
  readonly #prefix: string;

  constructor(cluster: string) {
    this.#prefix = `quorate.${checkName("cluster", cluster)}`;
    this.requests = this.ofCall("*", ">");
  }

  ofCall(user: string, call: string): string {
    return `${this.#prefix}.api.${user}.${call}`;
  }

  inboxPrefix(user: string): string {
    return `${this.#prefix}.inbox.${user}`;
  }

  ofReceipt(gateway: string, id: string): string {
    return `${this.#prefix}.receipt.${gateway}.${id}`;
  }

  isReceipt(reply: string): boolean {
    return isBelow(`${this.#prefix}.receipt`, reply);
  }

  /** Whether `reply` is in the inbox of some user. */
  isAnyInbox(reply: string): boolean {
    return isBelow(`${this.#prefix}.inbox`, reply) || isDefaultInbox(reply);
  }

  /** Splits a subject that `requests` covers. Returns null if its user is not a name, as with a literal `*`. */
  parse(subject: string): { readonly user: string; readonly call: string } | null {
    const start = this.#prefix.length + ".api.".length;
    const end = subject.indexOf(".", start);
    const user = subject.slice(start, end);
    return isName(user) ? { user, call: subject.slice(end + 1) } : null;
  }

  /** Whether a reply to this user may be published on `reply`. */
  isInbox(user: string, reply: string): boolean {
    return isBelow(this.inboxPrefix(user), reply) || (user === anyUser && isDefaultInbox(reply));
  }
}
