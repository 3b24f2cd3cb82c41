/**
 * Encodes the cluster state and the manager's record as JSON, so that operators can read what the root ensemble stores.
 */
import type { ManagerRecord } from "#machines/manager/types";
import {
  generationOf,
  validateState,
  legacyBackend,
  type ClusterRing,
  type ClusterState,
  type EnsembleInfo,
} from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import type { Placement } from "#protocol/cluster/placement";
import type { RootCommand } from "#protocol/cluster/root-operations";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });

/** Encodes the state with a fixed property order, so that equal states have equal bytes. */
export function encodeState(state: ClusterState): Uint8Array {
  return encoder.encode(stateText(state));
}

/** Caches the JSON of each ensemble. The whole state is stored, hashed and sent at each change, but a change affects few ensembles. */
const ensembleTexts = new WeakMap<EnsembleInfo, string>();

function ensembleText(info: EnsembleInfo): string {
  let text = ensembleTexts.get(info);
  if (text === undefined) {
    const { name, leader, views, created, options, deleted, generation, deletions, shards, keyspace } = info;
    const vsn = { epoch: info.vsn.epoch, seq: info.vsn.seq };
    const backend = legacyBackend;
    // JSON omits the absent properties, so a state that uses no newer feature has the same bytes in every version.
    const optional = { generation, deletions, shards, keyspace };
    text = JSON.stringify({ name, vsn, leader, views, created, backend, options, deleted, ...optional });
    ensembleTexts.set(info, text);
  }
  return text;
}

function stateText(state: ClusterState): string {
  const { id, enabled, members, ...rest } = ordered(state);
  const before = JSON.stringify({ id, enabled, members });
  const after = JSON.stringify(rest);
  return `${before.slice(0, -1)},"ensembles":[${state.ensembles.map(ensembleText).join(",")}],${after.slice(1)}`;
}

/**
 * @throws QuorateError CORRUPT if the bytes are not a valid cluster state. They are never treated as an empty state
 * (PROTOCOL P18).
 */
export function decodeState(bytes: Uint8Array): ClusterState {
  return parseState(parseJson(bytes), "the cluster state");
}

/** Encodes the manager's record as JSON text. */
export function managerRecordText(record: ManagerRecord | null): string {
  return record === null ? "null" : `{"phase":"${record.phase}","state":${stateText(record.state)}}`;
}

/** Validates a parsed manager record. @throws QuorateError CORRUPT */
export function parseManagerRecord(value: unknown): ManagerRecord {
  const { phase, state } = (value ?? {}) as Partial<ManagerRecord>;
  if (phase !== "accepted" && phase !== "member" && phase !== "removed")
    throw corrupt("the manager's record", "it is incomplete");
  return { phase, state: parseState(state, "the manager's record") };
}

export interface RootRequest {
  /** The id of the target cluster. Another cluster with the same name rejects the request. */
  readonly cluster: string;
  readonly command: RootCommand;
}

export function encodeRequest({ cluster, command }: RootRequest): Uint8Array {
  return encoder.encode(JSON.stringify({ cluster, command }));
}

/** @throws QuorateError INVALID_ARGUMENT if the request is malformed. */
export function decodeRequest(bytes: Uint8Array): RootRequest {
  const request = parseJson(bytes) as RootRequest | null;
  if (typeof request !== "object" || typeof request?.cluster !== "string" || typeof request.command?.type !== "string")
    throw new QuorateError("INVALID_ARGUMENT", "the request to the root ensemble is malformed");
  const { cluster, command } = request;
  if ("known" in command)
    return { cluster, command: { ...command, known: parseState(command.known, "what the asker knows") } };
  return { cluster, command };
}

/** Returns null if the bytes are not valid JSON. */
export function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes)) as unknown;
  } catch {
    return null;
  }
}

function parseState(value: unknown, what: string): ClusterState {
  let fault: string | null;
  let state = value as ClusterState;
  try {
    // A state stored by an older version lacks `access` and `features`.
    if ((state.members.access as unknown) === undefined)
      state = { ...state, members: { ...state.members, access: [] } };
    if ((state.features as unknown) === undefined) state = { ...state, features: [] };
    fault = validateState(state);
  } catch {
    // Validation throws if a field is missing or is not a list.
    fault = "it is incomplete";
  }
  if (fault !== null) throw corrupt(what, fault);
  return state;
}

function corrupt(what: string, why: string): QuorateError {
  return new QuorateError("CORRUPT", `${what} cannot be used: ${why}`);
}

function ordered(state: ClusterState): Omit<ClusterState, "ensembles"> {
  const { id, enabled, members, pending, removed, features, horizon, placement } = state;
  return {
    id,
    enabled,
    members: {
      vsn: members.vsn,
      nodes: members.nodes.map(({ name, incarnation, instance, leaving }) => ({
        name,
        incarnation,
        instance,
        leaving,
      })),
      ring: orderedRing(members.ring),
      access: members.access.map(({ name, read, write }) => ({ name, read, write })),
    },
    pending: pending.map((one) => ({
      name: one.name,
      vsn: { epoch: one.vsn.epoch, seq: one.vsn.seq },
      views: one.views,
      ...generationOf(one),
    })),
    removed: removed.map(({ name, incarnation }) => ({ name, incarnation })),
    features,
    ...(horizon && { horizon: { deletions: horizon.deletions, epoch: horizon.epoch, survivors: horizon.survivors } }),
    ...(placement && { placement: orderedPlacement(placement) }),
  };
}

function orderedPlacement({ vsn, isPaused, wants, moves, zones }: Placement): Placement {
  return {
    vsn: { epoch: vsn.epoch, seq: vsn.seq },
    isPaused,
    wants: wants.map(({ name, replicas, isPlaced }) => ({ name, replicas, isPlaced })),
    moves: moves.map(({ name, add, remove, reason }) => ({ name, add, remove, reason })),
    zones: zones.map(({ name, zone }) => ({ name, zone })),
  };
}

function orderedRing(ring: ClusterRing | null): ClusterRing | null {
  if (ring === null) return null;
  const { version, partitions, spacing, owners, former } = ring;
  return { version, partitions, spacing, owners, ...(former && { former }) };
}
