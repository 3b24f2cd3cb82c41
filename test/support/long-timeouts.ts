/** For tests in which no leader may change by accident, however long a busy machine stalls a node. */
import { beforeAll, vi } from "vitest";

/** A value for QUORATE_SET. */
export const longTimeouts = "followerTimeoutMs=3000 quorumTimeoutMs=2000 prefollowTimeoutMs=1500";

/** Every node process of this test file gets these settings. */
export function useLongTimeouts(): void {
  beforeAll(() => {
    vi.stubEnv("QUORATE_SET", longTimeouts);
    return () => void vi.unstubAllEnvs();
  });
}
