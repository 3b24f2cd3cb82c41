/** Loads credentials and certificates, which are given as a file's path or as its contents. No error message quotes a value that may be a secret. */
import { QuorateError } from "#common/errors";
import { seedIn } from "#common/secrets";
import { tlsFiles } from "#common/tls-files";
import { isStream, readInput } from "#common/input/input-files";
import { decodeText } from "#common/input/lines";

/** The maximum size of a configuration, credentials or certificate file. */
const maxFileBytes = 4 * 2 ** 20;

/** Whether `value` is a PEM file, a .creds file or an nkey seed itself, and not a path. */
export function isContents(value: string): boolean {
  return value.includes("---BEGIN ") || seedIn(value) === value.trim();
}

/** Errors quote a path only if it matches this pattern. Anything else may be a secret in a form that `isContents` does not recognize, such as base64. */
const plainPath = /^[^\n{"@]{1,1024}\.(?:json|conf|creds|nk|nkey|seed|pem|crt|cer|key|txt)$/i;

/** @throws QuorateError CONFIG */
export function readNamedFile(option: string, path: unknown): Uint8Array {
  if (typeof path !== "string" || path === "") throw new QuorateError("CONFIG", `${option} takes the path of a file`);
  try {
    return readInput(path, maxFileBytes);
  } catch (error) {
    const { code = "error" } = error as NodeJS.ErrnoException;
    const reason = code === "EFBIG" ? `it has more than ${maxFileBytes} bytes` : code;
    throw new QuorateError(
      "CONFIG",
      plainPath.test(path)
        ? `${option}: the file ${path} cannot be read (${reason})`
        : `${option} names no file that can be read (${reason}); the value is not shown, since it may be a secret`,
    );
  }
}

/**
 * Repairs file contents that were passed in an environment variable. It turns escaped line breaks into real ones, and adds the final line break,
 * without which the NATS client rejects a .creds file.
 */
function normalized(contents: string): string {
  const lines = contents.split(/(?:\\r)?\\n|\r\n?|\n/).map((line) => line.trim());
  return `${lines.join("\n").trim()}\n`;
}

/**
 * Returns a function that gives the credentials for each connection. A file is read again each time, because it may be renewed.
 * @throws QuorateError CONFIG if the file cannot be read now.
 */
export function credentialReader(option: string, value: string): () => Uint8Array {
  const read = (): Uint8Array =>
    Buffer.from(
      normalized(isContents(value) ? value : decodeText(`the file of ${option}`, readNamedFile(option, value))),
    );
  read();
  return read;
}

/**
 * Returns the TLS options for the transport, which reads files at each connection.
 * @throws QuorateError CONFIG if a file cannot be read, or OpenSSL rejects a key or a certificate.
 */
export function tlsOptions(given: object): object {
  const options: Record<string, unknown> = { ...given };
  const loaded: Record<string, unknown> = {};
  for (const [file, contents] of tlsFiles) {
    const value = options[file];
    if (value === undefined) continue;
    const isInline = typeof value === "string" && isContents(value);
    const bytes = isInline ? undefined : readNamedFile(`tls.${file}`, value);
    const text = bytes === undefined ? (value as string) : decodeText(`the file of tls.${file}`, bytes);
    loaded[contents] = normalized(text);
    // OpenSSL cannot read UTF-16, the only text with zero bytes, so such a file is passed on as its decoded contents.
    if (bytes !== undefined && !bytes.includes(0) && !isStream(value as string)) continue;
    options[contents] = loaded[contents];
    delete options[file];
  }
  // A test cluster loads this module, but needs no TLS.
  const { createSecureContext } = process.getBuiltinModule("node:tls");
  try {
    createSecureContext({ ...options, ...loaded });
  } catch (error) {
    // Do not keep the error as the cause: its message quotes any argument of a wrong type, which may be a secret.
    const { code = "error" } = error as NodeJS.ErrnoException;
    throw new QuorateError("CONFIG", `the key, the certificate or another option of tls cannot be used (${code})`);
  }
  return options;
}
