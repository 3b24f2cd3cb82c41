/** deploy/kubernetes.yaml on a real API server with its controllers. There is no kubelet, so no container starts. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { freePort } from "#test/support/ports";
import { fromConda, read, run, start, workspace } from "./programs.ts";

const cwd = workspace();
const write = (name: string, text: string | Buffer) => writeFileSync(join(cwd, name), text);

async function startControlPlane() {
  const bin = await fromConda(cwd, "kubernetes-server", "kubernetes-client", "etcd");
  const serve = (program: string, flags: Record<string, string | number>) =>
    start([join(bin, program), ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)], { cwd });
  const kubectl = (line: string) =>
    run([join(bin, "kubectl"), "--kubeconfig=kubeconfig", "--cache-dir=cache", ...line.split(" ")], { cwd });

  const etcd = `http://127.0.0.1:${await freePort()}`;
  const peers = `http://127.0.0.1:${await freePort()}`;
  serve("etcd", {
    "listen-client-urls": etcd,
    "advertise-client-urls": etcd,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `default=${peers}`,
  });

  const port = await freePort();
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  write("accounts.key", privateKey.export({ type: "pkcs1", format: "pem" }));
  write("tokens.csv", `${token},operator,1,system:masters\n`);
  const cluster = { server: `https://127.0.0.1:${port}`, "certificate-authority": "tls/apiserver.crt" };
  const config = {
    clusters: [{ name: "local", cluster }],
    users: [{ name: "operator", user: { token } }],
    contexts: [{ name: "local", context: { cluster: "local", user: "operator" } }],
    "current-context": "local",
  };
  write("kubeconfig", JSON.stringify(config));
  const api = serve("kube-apiserver", {
    "etcd-servers": etcd,
    "bind-address": "127.0.0.1",
    "secure-port": port,
    "advertise-address": "127.0.0.1",
    // The reconciler refuses an advertised address on loopback.
    "endpoint-reconciler-type": "none",
    "cert-dir": "tls",
    "token-auth-file": "tokens.csv",
    "service-account-issuer": "local",
    "service-account-key-file": "accounts.key",
    "service-account-signing-key-file": "accounts.key",
  });
  await api.until("the API server is ready", () => kubectl("get --raw /readyz").catch(() => undefined));
  const controllers = serve("kube-controller-manager", {
    kubeconfig: "kubeconfig",
    controllers: "statefulset,serviceaccount",
    "secure-port": 0,
  });
  return { kubectl, until: controllers.until };
}

it("a restricted namespace admits the three pods, which may use a local image", async () => {
  const { kubectl, until } = await startControlPlane();
  const applyIn = async (namespace: string, manifest: string) => {
    await kubectl(`create namespace ${namespace}`);
    await kubectl(`label namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`);
    write("manifest.yaml", manifest);
    return kubectl(`--namespace ${namespace} apply --filename manifest.yaml`);
  };
  const manifest = read("deploy/kubernetes.yaml");
  expect(await applyIn("control", manifest.replace(/.*seccompProfile.*/, ""))).toContain("violate PodSecurity");
  expect(await applyIn("shop", manifest)).not.toContain("violate");

  const pods = await until("three pods are admitted", async () => {
    const { items } = JSON.parse(await kubectl("get pods --all-namespaces --output json"));
    return items.length >= 3 ? items : undefined;
  });
  const admitted = { metadata: { namespace: "shop" }, spec: { containers: [{ imagePullPolicy: "IfNotPresent" }] } };
  expect(pods).toMatchObject([admitted, admitted, admitted]);
});
