/** The reference page and the AsyncAPI file are those of the gateway's schema. `npm run docs:gateway` writes them. */
import { format, resolveConfig } from "prettier";
import { expect, it } from "vitest";
import { statuses } from "#gateway/replies";
import {
  callNames,
  callSchemas,
  commonFields,
  entrySchema,
  errorSchema,
  interfaceVersion,
  type Schema,
} from "#gateway/schema";
import { expectation } from "#gateway/validate";

const folder = `${import.meta.dirname}/../../docs/reference`;
const isEntry = (schema: Schema): boolean => schema.properties === entrySchema.properties;

function typeText(schema: Schema): string {
  if (schema.type === undefined) return "any JSON";
  if (isEntry(schema)) return `an [entry](#entries)${schema.type === "object" ? "" : " or null"}`;
  return schema.items !== undefined && isEntry(schema.items) ? "an array of [entries](#entries)" : expectation(schema);
}

/** Returns a row for each field, and for the fields of its objects. */
function rowsOf({ properties = {}, required = [] }: Schema, path = ""): string[] {
  return Object.entries(properties).flatMap(([name, field]) => {
    if (
      path === "" &&
      Object.hasOwn(commonFields, name) &&
      Object.keys(properties).length > Object.keys(commonFields).length
    )
      return [];
    const meaning = `${field.description ?? ""}${field.default === undefined ? "" : ` Default: ${field.default}.`}`;
    const row = `| \`${path}${name}\`${required.includes(name) ? "" : ", optional"} | ${typeText(field)} | ${meaning} |`;
    const inner = field.items ?? field;
    return [row, ...(isEntry(inner) ? [] : rowsOf(inner, `${path}${name}${field.items === undefined ? "" : "[]"}.`))];
  });
}

function tableOf(title: string, schema: Schema): string {
  const rows = rowsOf(schema);
  return rows.length === 0
    ? "The reply is `{}`."
    : [`| ${title} | Type | Meaning |`, "|---|---|---|", ...rows].join("\n");
}

/** A call that has all fields of `put`, and its reply, lists only its further fields. */
function fieldsOf(name: (typeof callNames)[number]): string {
  const { request, reply } = callSchemas[name];
  const [requestTable, replyTable] = [tableOf("Request", request), tableOf("Reply", reply)];
  const rowsOfPut = rowsOf(callSchemas.put.request);
  const lines = requestTable.split("\n");
  const extendsPut =
    rowsOfPut.every((row) => lines.includes(row)) && replyTable === tableOf("Reply", callSchemas.put.reply);
  if (name === "put" || !extendsPut) return `${requestTable}\n\n${replyTable}`;
  const likePut = "The request and the reply have the fields of [`put`](#put).";
  if (rowsOf(request).length === rowsOfPut.length) return likePut;
  return `${likePut} The request also has:\n\n${lines.filter((line) => !rowsOfPut.includes(line)).join("\n")}`;
}

function page(): string {
  const calls = callNames.map((name) => `## ${name}\n\n${callSchemas[name].summary}\n\n${fieldsOf(name)}`);
  const numbers = Object.entries(statuses).map(([code, status]) => `${status} for \`${code}\``);
  return `# Calls of the gateway

The subject is \`quorate.CLUSTER.api.USER.CALL\`. A request and its reply are JSON objects in UTF-8. [The guide](../guides/GATEWAY.md) shows how to use them, and
[Limits](LIMITS.md) has their limits. \`npm run docs:gateway\` generates this page and [the AsyncAPI file](gateway.asyncapi.json) from \`gateway/schema.ts\`.

The calls are ${callNames.map((name) => `[\`${name}\`](#${name})`).join(", ")}.

An unknown field in a request is an error, and so is a null value, unless the field's type below allows null. Ignore unknown fields in a reply, because later releases may add some.

${tableOf("Every request", { properties: commonFields, required: ["ensemble"] })}

${calls.join("\n\n")}

## Entries

${tableOf("Field", entrySchema)}

[The guide](../guides/GATEWAY.md#values) describes the types.

## Errors

[Errors](ERRORS.md) explains each code, and says whether the write was applied.

${tableOf("Reply", errorSchema)}

An error reply also has the two standard error headers of NATS services. \`Nats-Service-Error\` has the code and the start of the message. \`Nats-Service-Error-Code\` is a number:
${numbers.join(", ")}, and 500 for the others.
`;
}

function asyncApi(): object {
  const each = (make: (name: (typeof callNames)[number]) => object): object =>
    Object.fromEntries(callNames.map((name) => [name, make(name)]));
  const parameters = {
    cluster: { description: "The name of the cluster." },
    user: { description: "The caller's user in the permissions of the NATS server.", default: "any" },
  };
  const inbox = {
    address: null,
    description: "The reply subject. It begins with quorate.CLUSTER.inbox.USER, or for the user any with _INBOX.",
    messages: { ...each((name) => ({ payload: callSchemas[name].reply })), error: { payload: errorSchema } },
  };
  return {
    asyncapi: "3.0.0",
    info: { title: "Quorate gateway", version: interfaceVersion, description: "Quorate as JSON over NATS." },
    defaultContentType: "application/json",
    channels: {
      ...each((name) => ({
        address: `quorate.{cluster}.api.{user}.${name}`,
        parameters,
        messages: { request: { payload: callSchemas[name].request } },
      })),
      inbox,
    },
    operations: each((name) => ({
      action: "receive",
      summary: callSchemas[name].summary,
      channel: { $ref: `#/channels/${name}` },
      reply: {
        channel: { $ref: "#/channels/inbox" },
        messages: [name, "error"].map((message) => ({ $ref: `#/channels/inbox/messages/${message}` })),
      },
    })),
  };
}

it("docs/reference/GATEWAY.md is up to date", async () => {
  await expect(page()).toMatchFileSnapshot(`${folder}/GATEWAY.md`);
});

it("docs/reference/gateway.asyncapi.json is up to date", async () => {
  const filepath = `${folder}/gateway.asyncapi.json`;
  const text = await format(JSON.stringify(asyncApi()), { ...(await resolveConfig(filepath)), filepath });
  await expect(text).toMatchFileSnapshot(filepath);
});
