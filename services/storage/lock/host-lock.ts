/**
 * An exclusive lock on a directory's inode, among the threads and processes of one host. The kernel ties it to a handle, so it
 * ends with its thread or process, and no other handle can release it. It writes nothing, so a read-only directory can have it.
 *
 *   Linux        a listening socket in the abstract namespace (unix(7)), named by device and inode; one per network namespace
 *   macOS, BSD   flock(2) on the directory, taken by open(2) with O_EXLOCK
 *   Windows      nothing: the locks of file-lock.ts belong to a handle there, and do this job too
 */
import { closeSync, constants, fstatSync, openSync } from "node:fs";
import { createServer } from "node:net";

export type Release = () => Promise<void>;

/** `busy`: somebody else holds the lock. `unsupported`: the system, or our rights, do not allow this kind of lock. */
export type Attempt = Release | "busy" | "unsupported";

/** The flag of <sys/fcntl.h> on macOS and the BSDs. Node.js passes it on, but has no name for it. */
const openExclusiveLock = 0x20;
const bsdPlatforms: ReadonlySet<string> = new Set(["darwin", "freebsd", "netbsd", "openbsd"]);
/** The size of `sun_path`. Some versions of libuv pad a shorter abstract name with zeros and others do not. */
const socketNameLength = 108;

/** @throws the system's error when `dir` cannot be opened. */
export async function lockOnHost(dir: string): Promise<Attempt> {
  if (process.platform === "linux") return lockBySocket(dir);
  return bsdPlatforms.has(process.platform) ? lockByFlock(dir) : "unsupported";
}

async function lockBySocket(dir: string): Promise<Attempt> {
  // The descriptor keeps the inode's number from passing to another directory if this one is removed.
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
