/** Tells the get of the page's button: the request, its witnesses, and the response. No chart moves in it. */
import { nodeOf } from "#protocol/identifiers";
import { listText } from "../cluster/faults.ts";
import { theClient } from "../cluster/traffic.ts";
import type { LogEntry } from "../history/stream.ts";
import { type Episode, spanText, textsIn } from "./episode.ts";
import type { Scene, StepMessage } from "./scene.ts";
import { tallyOf, viewsIn } from "./tally.ts";

/** Returns the leader's records of the client's last attempt, or none until they have all arrived. */
export function stepsOfGet(all: readonly LogEntry[]): LogEntry[] {
  const [response] = all
    .filter(({ record }) => record.event === "response")
    .toSorted((a, b) => Number(b.record.data["req"]) - Number(a.record.data["req"]));
  if (response === undefined || !["ok", "absent"].some((code) => code === response.record.data["code"])) return [];
  const { node, data } = response.record;
  const own = all.filter(({ record }) => record.node === node && record.data["req"] === data["req"]);
  return own.some(({ record }) => record.event === "witnesses") ? own : [];
}

/** A client takes a result only after a yes of each witness that the leader has counted, so those need no record. */
export function witnessesIn(steps: readonly LogEntry[]): string[] {
  return textsIn(steps.find(({ record }) => record.event === "witnesses")?.record.data["witnesses"]).map(nodeOf);
}

export function getSentence(ensemble: string, tookMs: number, steps: readonly LogEntry[]): string {
  const witnesses = witnessesIn(steps);
  const how = witnesses.length === 0 ? "without a witness" : `in one round trip, witnessed by ${listText(witnesses)}`;
  return `A get from ${ensemble} took ${spanText(tookMs)}, ${how}.`;
}

export function getScenes({ steps, end }: Episode): Scene[] {
  const views = viewsIn(end.record.context["views"]);
  const leader = steps[0]?.record.node ?? "";
  const witnesses = witnessesIn(steps);
  const names = listText(witnesses);
  const scene = (
    event: string,
    voters: readonly string[],
    heading: string,
    text: string,
    messages: StepMessage[],
  ): Scene => {
    const step = steps.find(({ record }) => record.event === event) ?? end;
    const tally = witnesses.length === 0 ? undefined : tallyOf(views, voters, `confirmed ${leader}`);
    return { actors: [], compared: 0, fetched: 0, step, steps: [step], messages, tally, caption: { heading, text } };
  };
  const get: StepMessage = { from: [theClient], to: [leader], kind: "get", channel: "client" };
  const result: StepMessage = { from: [leader], to: [theClient], kind: "result", channel: "reply" };
  const opening: Scene = { actors: [], compared: 0, fetched: 0, step: null, steps: [], messages: [] };
  if (witnesses.length === 0)
    return [
      opening,
      scene(
        "request",
        [],
        `The client asks ${leader}`,
        `No witness counts for this get, so ${leader} must know by itself that it still leads.`,
        [get],
      ),
      scene(
        "response",
        [],
        `${leader} responds`,
        `${leader} responds after an epoch check, or under a lease that it trusts.`,
        [result],
      ),
    ];
  return [
    opening,
    scene(
      "request",
      [],
      `The client asks ${leader} and ${names}`,
      `The client sends its get to ${leader}, the leader. At the same time it asks ${names} whether ${leader} still leads.`,
      [get, { from: [theClient], to: witnesses, kind: "still leader?", channel: "client" }],
    ),
    scene(
      "response",
      [leader],
      `${leader} responds`,
      `${leader} reads its own disk, and asks nobody. The client holds the result back, because ${leader} may have been replaced.`,
      [result],
    ),
    scene(
      "response",
      [leader, ...witnesses],
      `${names} ${witnesses.length === 1 ? "says" : "say"} yes`,
      "That is a majority that has promised no later leader, so the result is current. No clock took part.",
      [{ from: witnesses, to: [theClient], kind: "yes", channel: "reply" }],
    ),
  ];
}
