/** Recognises a server's refusal of the client's certificate, which looks different in each version of TLS. */
import { isError } from "#common/realms";

export class CertificateRefusal extends Error {
  constructor(what: string, cause: Error) {
    super(
      `${what}: check that this client has a certificate, that it has not expired, and that the server trusts its issuer`,
      { cause },
    );
  }
}

/** Returns the name of the TLS alert that the error reports, such as "unknown ca". */
export function alertIn(error: NodeJS.ErrnoException): string | undefined {
  const [, alert] = /^ERR_SSL_.*_ALERT_(\w+)$/.exec(error.code ?? "") ?? [];
  return alert?.toLowerCase().replaceAll("_", " ");
}

/**
 * Returns a `CertificateRefusal` if the error is one, and otherwise the error.
 * @param when `missing` is a handshake without a certificate, and `verified` the login after a handshake, each with a
 * server whose greeting asks for a certificate.
 */
export function asCertificateRefusal(error: unknown, when: "missing" | "verified" | "other"): unknown {
  if (!isError(error)) return error;
  const alert = alertIn(error) ?? "";
  // TLS 1.2 has no alert of its own for a missing certificate.
  if (/certificate|unknown ca|access denied/.test(alert) || (when === "missing" && alert === "handshake failure"))
    return new CertificateRefusal(`the server refused this client's certificate with the TLS alert "${alert}"`, error);
  // The server closes at once, so the write of the login can fail before the alert is read.
  const { code } = error as NodeJS.ErrnoException;
  if (when !== "verified" || (code !== "ECONNRESET" && code !== "EPIPE")) return error;
  return new CertificateRefusal(
    "the server closed the connection after the TLS handshake, as it does when it has refused this client's certificate",
    error,
  );
}
