import type { Storage } from "#protocol/ports";

/** The base of a stand-in for a store that paces no read, keeps no figures, and has no space to free. */
export class BareStorage {
  readonly pacing: Storage["pacing"] = { isOverdrawn: false, wait: (_, run) => run(true), cancel: () => undefined };
  delaysRead() {
    return false;
  }
  hasDamage() {
    return false;
  }
  deadlines() {
    return undefined;
  }
  size() {
    return undefined;
  }
  indexBytes() {
    return 0;
  }
  rowBytes() {
    return 0;
  }
  firstKey() {
    return undefined;
  }
  scrubAgeMs() {
    return undefined;
  }
  async release() {}
  async reclaim() {}
}
