/**
 * Models a disk without a page cache. Virtual time cannot pass within a turn, so each read advances only the store's own
 * clock. The renewal of the store's read budget takes virtual time instead, so that other events overtake waiting reads.
 */
import type { Clock } from "#protocol/ports";
import type { Files } from "#services/storage/disk/files";
import { overdrawnMs } from "#services/storage/log/read-budget";

const renewalMs = 2;

/** Returns the virtual time that each object of a long fetch takes, if a read takes `readMs`. */
export function fetchMsOf(readMs: number): number {
  return renewalMs * Math.min(1, readMs / overdrawnMs);
}

export interface ColdDisk {
  readonly files: Files;
  readonly clock: Clock;
}

/** Returns the file system and the clock for a store. @param readMs called for each read, whose duration it returns. */
export function coldDisk(files: Files, clock: Clock, readMs: () => number): ColdDisk {
  let blockedMs = 0;
  const openReadable: Files["openReadable"] = (path) => {
    const file = files.openReadable(path);
    if (file === undefined) return undefined;
    return {
      readAt: (position, length) => {
        blockedMs += readMs();
        return file.readAt(position, length);
      },
      close: () => file.close(),
    };
  };
  return {
    files: { ...files, openReadable },
    clock: {
      now: () => clock.now() + blockedMs,
      wall: () => clock.wall(),
      setTimer: (callback, delayMs) => clock.setTimer(callback, delayMs),
      clearTimer: (handle) => clock.clearTimer(handle),
      defer: (callback) => void clock.setTimer(callback, renewalMs),
    },
  };
}
