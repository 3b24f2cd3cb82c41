/**
 * The calls of the gateway, in JSON Schema. This table validates the requests, and `npm run docs:gateway` makes the
 * reference page and the AsyncAPI file of it.
 */
import { maxTtlMs } from "#protocol/operations/expiry";
import { maxSessionMs, minSessionMs } from "#protocol/operations/lock";
import { maxListLimit, maxWaitMs, minReplyBytes } from "./limits.ts";

/** The version of the interface, which service discovery and the AsyncAPI file report. */
export const interfaceVersion = "1.0.0";

export type JsonType = "object" | "array" | "string" | "integer" | "boolean" | "null";

/** The keywords that validate.ts knows. A schema without `type` admits any value. */
export interface Schema {
  readonly description?: string;
  readonly type?: JsonType | readonly JsonType[];
  readonly enum?: readonly (string | boolean)[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly default?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: false;
}

type Properties = NonNullable<Schema["properties"]>;

const text = (description: string): Schema => ({ type: "string", description });
const integer = (description: string, more: Schema = {}): Schema => ({ type: "integer", description, ...more });
const arrayOf = (items: Schema, description: string): Schema => ({ type: "array", items, description });

/** An object of a reply. A later release may add fields to it. */
function open(required: Properties, optional: Properties = {}): Schema {
  return { type: "object", properties: { ...required, ...optional }, required: Object.keys(required) };
}

/** An object of a request. */
function closed(required: Properties, optional: Properties = {}): Schema {
  return { ...open(required, optional), additionalProperties: false };
}

export const commonFields = {
  ensemble: text("The name of the ensemble or keyspace."),
  timeoutMs: integer("The timeout of the call, in addition to any `waitMs`. Default: the nodes' `requestTimeoutMs`.", {
    minimum: 1,
    maximum: maxWaitMs,
  }),
  maxReplyBytes: integer(
    "The size limit for the reply, which overrides the gateway's own. Pass your NATS server's `max_payload`.",
    {
      minimum: minReplyBytes,
    },
  ),
};

function request(required: Properties, optional: Properties = {}): Schema {
  const { ensemble, ...common } = commonFields;
  return closed({ ensemble, ...required }, { ...optional, ...common });
}

const key = text("The key.");
const value: Schema = { description: "The value." };
const type: Schema = {
  type: "string",
  enum: ["json", "text", "bytes", "tagged", "tagged-text"],
  description: "How `value` is encoded in this request. Default: `json`.",
};
const ttlMs = integer("The entry expires after this time.", { minimum: 1, maximum: maxTtlMs });
const keepTtl: Schema = {
  type: "boolean",
  description: "The entry keeps its expiry. If it has none, `ttlMs` applies.",
};
const guard = text("The `lock` that `acquire` has returned. The write fails with `LOCK_LOST` unless the lock is held.");
const prefix = text('The keys that begin with this text. `""` selects all.');
const cursor: Schema = { type: ["string", "null"], description: "The `cursor` of the previous reply." };
const once = text(
  "An idempotency key. Within 24 hours, calls with the same one take effect once, and one that differs is refused.",
);
const lock = text("The `lock` that `acquire` has returned.");
const validForMs = integer("How long the lock is yours, counted from the moment when you sent the request.");
const actor = {
  name: text("The kind of actor: the `name` of `durable`, or the machine's id."),
  id: text("The id of the actor."),
};
const encodingOf = (field: string): Schema => ({
  type: "string",
  enum: ["json", "tagged"],
  description: `How \`${field}\` is encoded in this request. Default: \`json\`.`,
});
const actorSummary = {
  id: actor.id,
  status: text("`active`, `done`, `error` or `stopped`."),
  state: text("The state, such as `paid.packing`."),
};
const nextPage: Schema = {
  type: ["string", "null"],
  description: "Pass it in the next request to get the next page. It is null on the last page.",
};
const waitMs = (description: string): Schema => integer(description, { minimum: 0, maximum: maxWaitMs, default: 0 });
const warned = {
  warnings: arrayOf(
    { type: "string" },
    "Says where a value could not be stored exactly, as when a date loses its microseconds.",
  ),
};
const written = open({ version: text("The entry's new version.") }, warned);

export const entrySchema = open(
  { key, value, version: text("It changes with each write. Compare it only for equality.") },
  {
    type: { type: "string", enum: ["bytes", "tagged", "tagged-text"], description: "Absent if `value` is plain JSON." },
    ttlMs: integer("The time until the entry expires. Absent if it does not."),
  },
);

const check = closed({
  key,
  version: {
    type: ["string", "null"],
    description: "The version that the key must have, or null if it must be absent.",
  },
});

const write = closed(
  { key },
  {
    value,
    type,
    ttlMs: { type: ["integer", "string"], description: 'The entry expires after this time, such as 500 or `"30s"`.' },
    keepTtl,
    delete: { type: "boolean", description: "Deletes the key. It takes the place of `value`." },
  },
);

/** `quorate kv commit` reads this object, and the call `commit` has its fields. */
export const commitSchema = closed(
  {},
  { checks: arrayOf(check, "The conditions."), writes: arrayOf(write, "The writes.") },
);

const event = open(
  { type: { type: "string", enum: ["put", "delete", "synced", "reset"], description: "What has happened." } },
  {
    entry: { ...entrySchema, description: "With `put`: the new entry." },
    key: text("With `delete`: the key."),
    reason: { type: "string", enum: ["deleted", "expired"], description: "With `delete`: why the key is gone." },
  },
);

const revision = open(
  { type: { type: "string", enum: ["put", "delete", "expire", "purge"], description: "What has happened." } },
  {
    entry: { ...entrySchema, description: "With `put`: the entry that was written." },
    atMs: integer("The leader's wall clock, in milliseconds since 1970, if it is known."),
    user: text("The user whose request made the change, if there was one."),
  },
);

export const errorSchema = open({
  error: {
    description: "The only field in the reply of a failed call.",
    ...open(
      { code: text("Quorate's error code."), message: text("A human-readable description of the cause.") },
      {
        keys: arrayOf({ type: "string" }, "From `commit`: the keys whose checks have failed."),
        cursor: text(
          "From `list`, `history` and `changes`: the cursor that skips an entry which is too large for a reply.",
        ),
      },
    ),
  },
});

export interface CallSchema {
  readonly summary: string;
  readonly request: Schema;
  readonly reply: Schema;
}

export const callSchemas = {
  get: {
    summary: "Reads a key. The read is linearizable.",
    request: request({ key }),
    reply: open({ entry: { ...entrySchema, type: ["object", "null"], description: "Null if the key is absent." } }),
  },
  put: {
    summary: "Writes a key.",
    request: request({ key, value }, { type, ttlMs, keepTtl, guard }),
    reply: written,
  },
  create: {
    summary: "Writes a key if it is absent, and else fails with `PRECONDITION_FAILED`.",
    request: request({ key, value }, { type, ttlMs, guard }),
    reply: written,
  },
  update: {
    summary: "Writes a key if it has this version, and else fails with `PRECONDITION_FAILED`.",
    request: request(
      { key, value, version: text("The version that the key must have.") },
      { type, ttlMs, keepTtl, guard },
    ),
    reply: written,
  },
  delete: {
    summary: "Deletes a key. Without `version`, an absent key is no error.",
    request: request(
      { key },
      { version: text("If the key does not have this version, the call fails with `PRECONDITION_FAILED`."), guard },
    ),
    reply: open({}),
  },
  touch: {
    summary: "Gives an entry a new expiry, and keeps its value and version. An absent key is `PRECONDITION_FAILED`.",
    request: request({ key, ttlMs }),
    reply: open({}),
  },
  history: {
    summary: "Reads a page of the revisions of a key, oldest first. The ensemble needs the option `history`.",
    request: request({ key }, { cursor }),
    reply: open({ revisions: arrayOf(revision, "The revisions."), cursor: nextPage }),
  },
  purge: {
    summary: "Deletes a key and its revisions.",
    request: request({ key }, { guard }),
    reply: open({}),
  },
  count: {
    summary: "Counts entries, without reading them.",
    request: request({ prefix }),
    reply: open({ count: integer("The number of entries.") }),
  },
  list: {
    summary:
      "Reads a page of entries, in the order of their keys. Each page is read separately, so several pages do not form a snapshot.",
    request: request(
      { prefix },
      {
        limit: integer("The maximum number of entries in the page.", {
          minimum: 1,
          maximum: maxListLimit,
          default: 1000,
        }),
        cursor,
      },
    ),
    reply: open({
      entries: arrayOf(entrySchema, "The entries. There can be fewer than `limit` even if more pages follow."),
      cursor: nextPage,
    }),
  },
  commit: {
    summary: "Applies all writes if all checks hold, and else fails with `PRECONDITION_FAILED`.",
    request: request({}, { ...commitSchema.properties, guard }),
    reply: open({ versions: { type: "object", description: "The new version of each key that was put." } }, warned),
  },
  changes: {
    summary:
      "Watches a prefix by long polling. Repeated calls return the existing entries, then the event `synced`, and then each change.",
    request: request({ prefix }, { cursor, waitMs: waitMs("How long to wait for an event.") }),
    reply: open({
      events: arrayOf(event, "Empty if no event occurred within `waitMs`."),
      cursor: text("Pass it in the next request, even if this reply has no events."),
    }),
  },
  acquire: {
    summary: "Takes an exclusive lock, or fails with `TIMEOUT` if it is not free within `waitMs`.",
    request: request(
      {
        name: text("The name of the lock."),
        ttlMs: integer("The lock expires this long after its last renewal.", {
          minimum: minSessionMs,
          maximum: maxSessionMs,
        }),
      },
      { waitMs: waitMs("How long to wait in the lock's queue.") },
    ),
    reply: open({
      lock: text("A handle to pass to `renew` and `release`, or as `guard`. Only the user who acquired it can use it."),
      token: text("The fencing token: a 63-bit integer in decimal, which is higher for each later grant."),
      validForMs,
    }),
  },
  renew: {
    summary: "Extends a lock, or fails with `LOCK_LOST`.",
    request: request({ lock }),
    reply: open({ validForMs }),
  },
  release: {
    summary: "Releases a lock. The call also succeeds if the lock was already lost or released.",
    request: request({ lock }),
    reply: open({}),
  },
  revoke: {
    summary: "Takes a lock from its holders. It needs the right to write all keys.",
    request: request(
      { name: text("The name of the lock.") },
      { token: text("Only the grant with this fencing token.") },
    ),
    reply: open({ revoked: integer("The number of revoked grants.") }),
  },
  add: {
    summary: "Adds to a counter, which starts at 0.",
    request: request(
      { name: text("The name of the counter.") },
      {
        amount: integer("The number to add, which may be negative or 0.", { default: 1 }),
        once,
        ttlMs: { ...ttlMs, description: "The counter expires after this time, unless it has an expiry." },
      },
    ),
    reply: open({ total: integer("The counter's value.") }),
  },
  "delete-counter": {
    summary: "Removes a counter with its `once` keys. An absent counter is no error.",
    request: request({ name: text("The name of the counter.") }),
    reply: open({}),
  },
  "actor-start": {
    summary: "Stores the start of a durable actor, unless it exists. A worker makes its first step later.",
    request: request(actor, { input: { description: "The machine's input." }, type: encodingOf("input"), guard }),
    reply: open({ isNew: { type: "boolean", description: "False if the actor existed." } }, warned),
  },
  "actor-send": {
    summary: "Stores an event for a durable actor. A worker applies it later.",
    request: request(
      {
        ...actor,
        event: {
          ...open({ type: text("The type of the event.") }),
          description: "The XState event, which may have any fields besides `type`.",
        },
      },
      { once, type: encodingOf("event"), guard },
    ),
    reply: open({}, warned),
  },
  "actor-get": {
    summary: "Reads a durable actor, or waits for its next snapshot.",
    request: request(actor, {
      cursor: { ...cursor, description: "The `cursor` of the actor in an earlier reply." },
      waitMs: waitMs("How long to wait for the actor to change since `cursor`. A finished actor is returned at once."),
    }),
    reply: open({
      actor: {
        ...open(
          {
            ...actorSummary,
            value: { description: "The state in the form of XState's `snapshot.value`." },
          },
          {
            cursor: text("Identifies this snapshot. Pass it in the next request to wait for a change."),
            context: { description: "The context." },
            result: { description: "The output or the error of a finished actor." },
            tagged: {
              type: ["object", "null"],
              description:
                "`context` and `result` in the encoding `tagged`, which keeps types such as dates. Absent if they are plain JSON. Null if the reply has no room for them.",
            },
          },
        ),
        type: ["object", "null"],
        description: "The actor as `quorate actors get --json` prints it, or null if there is no such actor.",
      },
    }),
  },
  "actor-list": {
    summary: "Reads a page of the durable actors that have a term in their index.",
    request: request(
      { name: actor.name, index: text("A term that the option `index` of `durable` returns, such as `reviewer:bob`.") },
      {
        state: text("Only actors in this stored state, such as `paid.packing`."),
        status: { type: "string", enum: ["active", "done", "error"], description: "Only actors with this status." },
        limit: integer("The maximum number of actors in the page, before `state` and `status` filter them.", {
          minimum: 1,
          maximum: maxListLimit,
          default: 100,
        }),
        cursor,
      },
    ),
    reply: open({
      actors: arrayOf(
        open(actorSummary),
        "The actors as `quorate actors list --json` prints them. A page can be empty even if more pages follow.",
      ),
      cursor: nextPage,
    }),
  },
} as const satisfies Record<string, CallSchema>;

export type CallName = keyof typeof callSchemas;

export const callNames = Object.keys(callSchemas) as readonly CallName[];

export function isCallName(name: string): name is CallName {
  return Object.hasOwn(callSchemas, name);
}
