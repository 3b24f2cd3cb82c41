/**
 * The calls for durable actors. A caller stores events for an actor of its own, which no worker serves. So the
 * actor's jobs must show each acknowledged event once, and in order. The workload `actors` has such events applied.
 */
import { createMachine } from "quorate-xstate";
import { createDurable } from "#actors/calls/durable";
import type { ActorDetails, ActorSummary } from "#actors/calls/overview";
import type { DurableOptions } from "#actors/types";
import { codeOf, pause } from "../stage.ts";
import type { JsonProcess } from "./gateways.ts";

const name = "mailbox";
const machine = createMachine({ id: name, context: ({ input }) => ({ owner: input as string }), on: { "*": {} } });
const maxEvents = 8;
const ignore = (): void => undefined;

export async function useMailbox(process: JsonProcess): Promise<void> {
  const { stage, client, random } = process;
  const reporter = { error: ignore, warn: ignore, log: ignore };
  const actors = createDurable(
    machine,
    {
      store: client.ensemble as DurableOptions["store"],
      index: ({ context }) => [(context as { owner: string }).owner],
    },
    { clock: client.clock, random, reporter, describe: ({ id }) => id, workers: undefined },
  );
  for (let number = 1; !stage.isHealed; number += 1) {
    const id = `${client.name}-${number}`;
    const isSameEra = stage.sameEra();
    if (typeof (await actors.start(id, { input: id }).catch(codeOf)) !== "string") await fill(process, id, isSameEra);
    await pause(client, 1000);
  }
}

async function fill({ stage, client, random, ask }: JsonProcess, id: string, isSameEra: () => boolean): Promise<void> {
  const acknowledged = new Set<string>();
  /** An event whose first call has an unknown outcome is still stored before its repetition is acknowledged. */
  const send = async (type: string): Promise<void> => {
    if ((await ask("actor-send", { name, id, event: { type }, once: type })).error === undefined)
      acknowledged.add(type);
  };
  for (let number = 1; number <= maxEvents && !stage.isHealed; number += 1) {
    await send(`E${number}`);
    if (random.chance(0.5)) await send(`E${number}`);
    const reply = await ask<{ actor: ActorDetails | null }>("actor-get", { name, id });
    if (!isSameEra()) return;
    if (reply.error === undefined) {
      const stored = reply.actor?.jobs.map((job) => job.name).filter((type) => acknowledged.has(type));
      if (stored?.join() !== [...acknowledged].join())
        stage.found("gateway", `actor: ${id} was sent [${[...acknowledged].join()}], and has [${stored?.join()}]`);
    }
    await pause(client, 10 + random.exponential(4000));
  }
  const again = await ask<{ isNew: boolean }>("actor-start", { name, id, input: "other" });
  if (isSameEra() && again.error === undefined && again.isNew) stage.found("gateway", `actor: ${id} was started twice`);
  const listed = await ask<{ actors: ActorSummary[] }>("actor-list", { name, index: id });
  if (isSameEra() && listed.error === undefined && listed.actors.map((actor) => actor.id).join() !== id)
    stage.found("gateway", `actor: the term ${id} finds ${JSON.stringify(listed.actors)}`);
}
