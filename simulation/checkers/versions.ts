/** Versions as the judges read them: on their own, so that a fault in the code under test does not mislead them. */

/** Of one key, a later write has a higher place. */
export function placeOf(version: string): number {
  const [epoch = "", seq = ""] = version.split(".");
  return Number.parseInt(epoch, 36) * 2 ** 32 + Number.parseInt(seq, 36);
}
