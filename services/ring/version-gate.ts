/**
 * Lets a vnode execute only commands from coordinators that know the same ring. So once a node has begun to hand its
 * data to new owners, every write that it acknowledges goes to them too, and a node never takes a write for a
 * fallback's when it is the key's new owner (RING_DESIGN.md).
 */
import type { VnodeCommand } from "#protocol/ring/ring-messages";

/**
 * The limit for the commands that wait, each counted as its value and a fixed overhead. Further ones are lost, like
 * frames.
 */
const maxHeldBytes = 32 * 2 ** 20;
const commandBytes = 1024;

export class VersionGate {
  #held: { readonly command: VnodeCommand; readonly run: () => void }[] = [];
  #heldBytes = 0;

  /**
   * Runs the command now, or when this node has learned the coordinator's newer ring. A command of an older ring gets
   * no reply: its coordinator starts the request again when gossip brings the new one.
   */
  admit(ownVersion: number, command: VnodeCommand, run: () => void): void {
    const { version = 0 } = command;
    if (version === 0 || version === ownVersion) return run();
    if (version < ownVersion || this.#heldBytes > maxHeldBytes) return undefined;
    this.#heldBytes += commandBytes + (command.value?.length ?? 0);
    return void this.#held.push({ command, run });
  }

  versionChanged(ownVersion: number): void {
    this.#heldBytes = 0;
    for (const { command, run } of this.#held.splice(0)) this.admit(ownVersion, command, run);
  }
}
