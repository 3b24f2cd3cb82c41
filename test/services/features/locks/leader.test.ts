// @module-tag slow
/** The leader's decisions about one lock, with writes that end as the test says. Rules of docs/reference/GUARANTEES.md. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { lockKey, lockPermits, type LockOutcome, type Token } from "#protocol/operations/lock";
import { Locks } from "#services/features/locks/locks";
import { VirtualClock } from "#test/support/virtual-clock";

const key = lockKey("lock", "job");

/** A leader with one lock. Its writes are stored at once. */
class Desk {
  readonly clock = new VirtualClock();
  readonly epoch: number;
  readonly locks: Locks;
  readonly told: string[] = [];
  stored: Uint8Array | null;
  #seq = 0;
  #sweeps = 0;

  constructor(epoch = 5, stored: Uint8Array | null = null) {
    this.epoch = epoch;
    this.stored = stored;
    this.locks = new Locks({
      clock: this.clock,
      sinceMs: this.clock.now(),
      clockDrift: 0.01,
      epoch,
      maxBytes: () => 100_000,
      sweep: () => void (this.#sweeps += 1),
    });
  }

  renew(session: string, ttlMs = 10_000): void {
    this.locks.renew(session, { ttlMs, knownGrants: [] }, ({ id }) => void this.told.push(id), "any");
  }

  /** @param end how the write goes: `doubt` is stored, and the leader does not know. */
  do(command: Parameters<Locks["decide"]>[2], end: "ok" | "doubt" | "never" = "ok"): LockOutcome {
    this.#seq += 1;
    const { outcome, value, written } = this.locks.decide(
      key,
      this.stored,
      command,
      {
        epoch: this.epoch,
        seq: this.#seq,
      },
      "any",
    );
    if (value !== undefined && end !== "never") this.stored = value;
    written?.(end === "ok");
    return outcome;
  }

  sweep(): void {
    for (; this.#sweeps > 0; this.#sweeps -= 1) this.do({ do: "sweep" });
  }

  acquire(
    id: string,
    parts: { readonly weight?: number; readonly ticket?: number } = {},
    end?: "ok" | "doubt" | "never",
  ) {
    const { weight = lockPermits, ticket = 0 } = parts;
    const claim = {
      session: `of-${id}`,
      id,
      ttlMs: 10_000,
      permits: lockPermits,
      weight,
      waits: true,
      ticket,
      value: "",
    };
    this.renew(claim.session);
    return this.do({ do: "acquire", ...claim }, end);
  }

  release(id: string, end?: "ok" | "doubt" | "never"): LockOutcome {
    return this.do({ do: "release", session: `of-${id}`, id }, end);
  }

  get holders(): Token[] {
    return this.locks.holdersOf(key, this.stored).holders.map(({ token }) => token);
  }
}

describe("who waits behind one that is not there any more", () => {
  it("gets the lock when the one before gives up", () => {
    const desk = new Desk();
    desk.acquire("reader", { weight: 1 });
    desk.acquire("writer");
    desk.acquire("second", { weight: 1 });
    expect([desk.told, desk.holders.length]).toEqual([[], 1]);
    desk.release("writer");
    expect([desk.told, desk.holders.length]).toEqual([["second"], 2]);
  });

  it("gets the lock when the session of the one before ends (L2)", async () => {
    const desk = new Desk();
    desk.acquire("reader", { weight: 1 });
    desk.acquire("writer");
    desk.acquire("second", { weight: 1 });
    desk.renew("of-writer", 0);
    desk.sweep();
    expect([desk.told, desk.holders.length]).toEqual([["second"], 2]);
    desk.acquire("late");
    expect(desk.locks.holdersOf(key, desk.stored).waiting).toBe(1);
    for (let n = 0; n < 11; n += 1) {
      desk.renew("of-reader");
      desk.renew("of-second");
      await desk.clock.advance(1000);
    }
    expect(desk.locks.holdersOf(key, desk.stored).waiting).toBe(0);
  });
});

it("a claim that was given up before the leader knew its session is not granted later", () => {
  const desk = new Desk();
  desk.release("a");
  expect(desk.acquire("a").state).toBe("released");
});

describe("a grant in doubt", () => {
  it("that only another member has is overwritten by its release", () => {
    const release = { do: "release", session: "of-a", id: "a" } as const;
    expect(new Desk().locks.decide(key, null, release, { epoch: 5, seq: 1 }, "any").value).toBeNull();
  });

  it("is told when it turns out to be stored, and is not given twice", () => {
    const desk = new Desk();
    desk.acquire("a", { weight: 1 });
    desk.acquire("writer");
    desk.acquire("b", { weight: 1 });
    // Nobody asked for the lock of `b` in that write.
    desk.release("writer", "doubt");
    expect(desk.told).toEqual([]);
    desk.sweep();
    expect([desk.told, desk.holders.length]).toEqual([["b"], 2]);
    desk.release("a");
    desk.release("b");
    expect(desk.acquire("next").state).toBe("granted");
  });

  it("is repeated when it was not stored", () => {
    const desk = new Desk();
    desk.acquire("a");
    desk.acquire("b");
    desk.release("a", "never");
    desk.sweep();
    expect(desk.told).toEqual([]);
    desk.release("a");
    expect(desk.told).toEqual(["b"]);
  });
});

describe("places in the queue", () => {
  it("are kept when the leader changes, in whatever order clients come back", () => {
    const before = new Desk();
    before.acquire("holder");
    const places = ["a", "b", "c"].map((id) => ({ id, ...(before.acquire(id) as { readonly ticket: number }) }));
    const after = new Desk(6, before.stored);
    after.acquire("new");
    for (const { id, ticket } of places.toReversed()) after.acquire(id, { ticket });
    for (const id of ["holder", "a", "b", "c"]) after.release(id);
    expect(after.told).toEqual(["a", "b", "c", "new"]);
  });

  it("cannot be made up: what a client says of an earlier place counts for a short time only", async () => {
    const desk = new Desk();
    desk.acquire("holder");
    desk.acquire("a");
    // Higher than any that an earlier leader gave.
    desk.acquire("liar", { ticket: 2 ** 50 });
    desk.acquire("b");
    for (let n = 0; n < 11; n += 1) {
      for (const id of ["holder", "a", "b", "liar"]) desk.renew(`of-${id}`);
      await desk.clock.advance(1000);
    }
    desk.acquire("thief", { ticket: 1 });
    for (const id of ["holder", "a", "liar", "b"]) desk.release(id);
    expect(desk.told).toEqual(["a", "liar", "b", "thief"]);
  });

  it("of one claim cannot be in two queues", () => {
    const desk = new Desk();
    desk.acquire("holder");
    desk.acquire("a");
    const claim = { session: "of-a", id: "a", ttlMs: 10_000, permits: lockPermits, weight: lockPermits };
    const command = { do: "acquire", ...claim, waits: true, ticket: 0, value: "" } as const;
    const other = () => desk.locks.decide(lockKey("lock", "other"), null, command, { epoch: 5, seq: 99 }, "any");
    expect(other).toThrow("another lock");
  });
});

it("10,000 clients wait for one lock, and leave again, without a long step", () => {
  const desk = new Desk();
  desk.acquire("holder");
  const ids = Array.from({ length: 10_000 }, (_, n) => `c${n}`);
  for (const id of ids) desk.acquire(id);
  desk.release("holder");
  for (const id of ids) desk.release(id);
  expect(desk.told).toEqual(ids);
  expect(desk.stored).toBeNull();
});

/** What a client does with its claim, as services/features/locks/client/claim.ts does it. */
interface Player {
  readonly id: string;
  readonly weight: number;
  state: "asking" | "waiting" | "held" | "releasing" | "done" | "gone";
  ticket: number;
}

const ends = ["ok", "ok", "ok", "doubt", "never"] as const;
type End = (typeof ends)[number];

class Game {
  desk = new Desk(1);
  readonly players: Player[] = [];
  /** Changes of leader lose what was told and not heard. */
  #heard = 0;

  play(player: Player, end: End): void {
    const { id, weight, ticket } = player;
    if (player.state === "asking") {
      const outcome = this.desk.acquire(id, { weight, ticket }, end);
      if (end !== "ok") return;
      if (outcome.state === "granted") player.state = "held";
      if (outcome.state === "waiting") [player.state, player.ticket] = ["waiting", outcome.ticket];
    } else if (player.state === "releasing") {
      this.desk.renew(`of-${id}`);
      this.desk.release(id, end);
      if (end === "ok") player.state = "done";
    }
    this.#hear();
  }

  changeLeader(): void {
    this.desk = new Desk(this.desk.epoch + 1, this.desk.stored);
    this.#heard = 0;
    for (const player of this.players) {
      if (player.state === "waiting") player.state = "asking";
      // Or else the new leader would give it time, which does not pass here.
      if (player.state === "gone") this.leave(player);
    }
  }

  /** Its session ends. */
  leave(player: Player): void {
    player.state = "gone";
    this.desk.renew(`of-${player.id}`, 0);
  }

  /** All that can happen by itself, until nothing does. */
  settle(): void {
    for (let turn = 0; turn < 4; turn += 1) {
      this.desk.sweep();
      this.#hear();
      for (const player of this.players) this.play(player, "ok");
    }
  }

  #hear(): void {
    for (const id of this.desk.told.slice(this.#heard)) {
      const player = this.players.find((one) => one.id === id);
      if (player?.state === "waiting" || player?.state === "asking") player.state = "held";
    }
    this.#heard = this.desk.told.length;
  }
}

it("whatever writes are in doubt and whoever leads: one exclusive holder, and everybody's turn comes", () => {
  const step = fc.record({
    what: fc.constantFrom("come", "come", "ask", "ask", "release", "release", "giveUp", "leave", "sweep", "lead"),
    who: fc.nat(20),
    isShared: fc.boolean(),
    end: fc.constantFrom(...ends),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
      const game = new Game();
      const { players } = game;
      for (const { what, who, isShared, end } of steps) {
        const player = players[who % Math.max(1, players.length)];
        if (what === "come") {
          const id = `p${players.length}`;
          players.push({ id, weight: isShared ? 1 : lockPermits, state: "asking", ticket: 0 });
        } else if (what === "lead") game.changeLeader();
        else if (what === "sweep") game.desk.sweep();
        else if (player !== undefined) {
          if (what === "release" && player.state === "held") player.state = "releasing";
          if (what === "giveUp" && (player.state === "waiting" || player.state === "asking"))
            player.state = "releasing";
          if (what === "leave" && player.state !== "done") game.leave(player);
          game.play(player, end);
        }
        const held = players.filter(({ state }) => state === "held");
        expect(held.reduce((sum, { weight }) => sum + weight, 0)).toBeLessThanOrEqual(lockPermits);
      }
      for (let left = players.length; left >= 0; left -= 1) {
        game.settle();
        const held = players.filter(({ state }) => state === "held");
        expect(game.desk.holders).toHaveLength(held.length);
        for (const player of held) player.state = "releasing";
      }
      expect(players.filter(({ state }) => state !== "done" && state !== "gone")).toEqual([]);
      expect(game.desk.holders).toEqual([]);
    }),
    { numRuns: 300 },
  );
});

it("a report names the holder and the queue in its order, within its limits", () => {
  const desk = new Desk();
  for (let n = 100; n < 120; n += 1) desk.acquire(`${n}-and-more`);
  desk.release("100-and-more");
  const queue = Array.from({ length: 12 }, (_, n) => `of-${102 + n}`);
  expect(desk.locks.report()).toEqual({
    sessions: 20,
    held: 1,
    locks: [
      {
        kind: "lock",
        name: "job",
        holders: ["of-101"],
        holding: 1,
        queue,
        waiting: 18,
        details: [{ grantedAtMs: expect.any(Number), host: "" }],
      },
    ],
  });
});

it("a shared lock whose record is full refuses a further holder, and does not let it wait in silence", () => {
  const desk = new Desk();
  let granted = 0;
  const fill = () => {
    while (desk.acquire(`${granted}`.padStart(60, "h"), { weight: 1 }).state === "granted") granted += 1;
  };
  expect(fill).toThrow("at most 1500 holders, in a record of at most 100000 bytes");
  expect(desk.stored?.length).toBeLessThanOrEqual(100_000);
  expect(desk.acquire("writer").state).toBe("waiting");
});
