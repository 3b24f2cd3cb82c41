/**
 * An exclusive lock on a directory's inode, among the threads and processes of one host. The kernel ties it to a
 * handle, so it ends with its thread or process, and no other handle can release it. It writes nothing, so it also
 * works on a read-only directory.
 *
 *   Linux        a listening abstract socket (unix(7)), named by device and inode; one per network namespace
 *   macOS, BSD   flock(2) on the directory, taken by open(2) with O_EXLOCK
 *   Windows      not needed: the locks of file-lock.ts belong to a handle there, and have the same effect
 */
import { closeSync, constants, fstatSync, openSync } from "node:fs";
import { createServer } from "node:net";

export type Release = () => Promise<void>;

/**
 * The result of trying a lock. `busy`: the lock has another holder. `unsupported`: the system or the process's permissions do not allow this kind of
 * lock.
 */
export type Attempt = Release | "busy" | "unsupported";

/** O_EXLOCK from <sys/fcntl.h> on macOS and the BSDs. Node.js passes it through, but has no constant for it. */
const openExclusiveLock = 0x20;
const bsdPlatforms: ReadonlySet<string> = new Set(["darwin", "freebsd", "netbsd", "openbsd"]);
/**
 * The size of `sun_path`. Names are padded to it, because only some versions of libuv pad a shorter abstract name with
 * zeros.
 */
const socketNameLength = 108;

/** @throws the operating system's error if `dir` cannot be opened. */
export async function lockOnHost(dir: string): Promise<Attempt> {
  if (process.platform === "linux") return lockBySocket(dir);
  return bsdPlatforms.has(process.platform) ? lockByFlock(dir) : "unsupported";
}

async function lockBySocket(dir: string): Promise<Attempt> {
  // Keep the directory open while it is locked. Otherwise, if it were removed, a new directory could get its inode number and appear locked.
  const descriptor = openSync(dir, constants.O_RDONLY | constants.O_DIRECTORY);
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const path = `\0quorate-directory-${dev}-${ino}-`.padEnd(socketNameLength, "-");
  const server = createServer((socket) => socket.destroy()).unref();
  const failure = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
    server.on("error", resolve);
    // Without `exclusive`, the workers of node:cluster would share one socket.
    server.listen({ path, exclusive: true }, () => resolve(undefined));
  });
  if (failure !== undefined) {
    closeSync(descriptor);
    return failure.code === "EADDRINUSE" ? "busy" : "unsupported";
  }
  return async () => {
    await new Promise((resolve) => server.close(resolve));
    closeSync(descriptor);
  };
}

function lockByFlock(dir: string): Attempt {
  try {
    const descriptor = openSync(dir, constants.O_RDONLY | constants.O_NONBLOCK | openExclusiveLock);
    return async () => closeSync(descriptor);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") throw error;
    return code === "EAGAIN" ? "busy" : "unsupported";
  }
}
