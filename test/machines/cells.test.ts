/** Every state x event cell of every machine is on its chart or in its table. The request's own test asks for more. */
import { describe, expect, it } from "vitest";
import type { AnyStateMachine } from "xstate";
import { cellTable, configurationsOf } from "#coverage/engine/cells";
import { candidateConfigurations } from "#machines/candidate/cells";
import { transactionConfigurations } from "#machines/transaction/cells";
import { catalogue } from "#machines/catalogue";
import { emptyCells, fallThrough } from "#machines/cells";
import { exchangeConfigurations } from "#machines/exchange/cells";
import { handoffStates } from "#machines/handoff/cells";
import { moveStates } from "#machines/move/cells";
import { leaseConfigurations } from "#machines/lease/cells";
import { livenessConfigurations } from "#machines/liveness/cells";
import { lockConfigurations } from "#machines/lock/cells";
import { everyManagerStateIsHere, managerConfigurations } from "#machines/manager/cells";
import { everyStateIsHere, peerConfigurations } from "#machines/peer/cells";
import { sessionConfigurations } from "#machines/session/cells";
import { supervisorConfigurations } from "#machines/supervisor/cells";
import { watchConfigurations } from "#machines/watch/cells";
import { workerConfigurations } from "#machines/worker/cells";

const nothing = { taken: new Map<string, number>(), left: new Map<string, number>() };

it("every machine of the catalogue has a table", () => {
  expect(Object.keys(emptyCells)).toEqual(Object.keys(catalogue));
});

it.each([
  ["exchange", exchangeConfigurations],
  ["handoff", handoffStates],
  ["move", moveStates],
  ["lease", leaseConfigurations],
  ["liveness", livenessConfigurations],
  ["supervisor", supervisorConfigurations],
  ["session", sessionConfigurations],
  ["candidate", candidateConfigurations],
  ["transaction", transactionConfigurations],
  ["lock", lockConfigurations],
  ["watch", watchConfigurations],
  ["worker", workerConfigurations],
])("the table of %s knows every configuration that an event can find, and no other", (name, configurations) => {
  const found = configurationsOf(catalogue[name] as AnyStateMachine).filter(({ isTransient }) => !isTransient);
  expect(found.map((one) => one.name)).toEqual([...configurations]);
});

/** These two tables also name the configurations that the chart leaves at once. */
const completeTables: Readonly<Record<string, readonly string[]>> = {
  peer: peerConfigurations,
  manager: managerConfigurations,
};

it.each(Object.entries(completeTables))("the table of %s knows every configuration, and no other", (name, listed) => {
  expect([everyStateIsHere, everyManagerStateIsHere]).toEqual([true, true]);
  const found = configurationsOf(catalogue[name] as AnyStateMachine).map((one) => one.name);
  expect(found.toSorted()).toEqual(listed.toSorted());
});

describe.each(Object.entries(catalogue))("%s", (name, machine) => {
  const tables = emptyCells[name] ?? {};
  const configurations = configurationsOf(machine);
  const declared = (event: string, { isFinal, active }: (typeof configurations)[number]) =>
    isFinal ? [] : active.flatMap((node) => node.transitions.get(event) ?? []);

  it("has a row for every event of the chart", () => {
    const own = configurations.flatMap(({ active }) => active.flatMap((node) => [...node.transitions.keys()]));
    const missing = own.filter((event) => !event.startsWith("xstate.") && !Object.hasOwn(tables, event));
    expect(missing).toEqual([]);
  });

  it("has each cell once: handled by the chart, or named in the table", () => {
    const faults: string[] = [];
    for (const configuration of configurations) {
      for (const [event, cells] of Object.entries(tables)) {
        const onChart = declared(event, configuration).length > 0 ? 1 : 0;
        const inTable = cells.filter(({ where }) => where.includes(configuration.name)).length;
        const isOptional = configuration.isTransient && !(name in completeTables);
        const isRight = isOptional ? onChart + inTable <= 1 : onChart + inTable === 1;
        if (!isRight)
          faults.push(`${event} in ${configuration.name}: ${onChart} on the chart, ${inTable} in the table`);
      }
    }
    expect(faults).toEqual([]);
    expect(cellTable(machine, nothing, tables).cells.filter(({ kind }) => kind === "unnamed")).toEqual([]);
  });

  it("ends every guarded event with an else branch, or names what it means that no guard holds", () => {
    const open = configurations.flatMap((configuration) =>
      Object.keys(tables).filter((event) => {
        const transitions = declared(event, configuration);
        const isClosed = transitions.length === 0 || transitions.some(({ guard }) => guard === undefined);
        return !isClosed && !(fallThrough[name]?.[event]?.where.includes(configuration.name) ?? false);
      }),
    );
    expect(open).toEqual([]);
  });

  it("names each way of leaving an event alone, and says why", () => {
    for (const { name: cell, why } of [
      ...Object.values(tables).flat(),
      ...Object.values(fallThrough[name] ?? {}),
    ].filter((one) => one !== undefined)) {
      expect(cell).toMatch(/^(ignore|refuse|forward)[A-Z]/);
      expect(why.length).toBeGreaterThan(20);
    }
  });
});
