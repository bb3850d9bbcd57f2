/**
 * `npm run check -- kubernetes` tests the Helm chart, the plain manifests and the alerts against a real Kubernetes
 * control plane and a real Prometheus. It exits with 77 if a program or a kernel feature is missing.
 *
 * The check runs in its own network and PID namespaces. Pods can therefore use their real ports, nothing can reach
 * another host, and no process outlives the check.
 */
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { missingPrograms } from "./ApiServer.ts"
import { root, run } from "./Commands.ts"

const skip = (reason: string): never => {
  console.error(`Skipping the Kubernetes check: ${reason}`)
  return process.exit(77)
}

const fromConda = ["helm", "kubectl", "kube-apiserver", "kube-controller-manager", "bwrap"]
const missing = missingPrograms([...fromConda, "ip", "etcd", "etcdctl", "redis-cli", "prometheus", "chromium"])
if (missing.length > 0) skip(`${missing.join(", ")} not found. .ci/run shows how to install them`)

const namespaces = ["--unshare-user", "--unshare-net", "--unshare-pid", "--die-with-parent"]
const sandbox = [...namespaces, "--uid", "0", "--cap-add", "ALL", "--dev-bind", "/", "/"]
const outer = [...sandbox, "--proc", "/proc"]
// Each pod is a sandbox inside this one.
await run("bwrap", [...outer, "bwrap", ...sandbox, "true"]).catch((error) => skip(`no namespaces: ${error.message}`))

const directory = mkdtempSync(join(tmpdir(), "holdfast-kubernetes-"))
process.on("exit", () => rmSync(directory, { recursive: true, force: true }))

// `.ci/run` has already packed the project.
const packageFile = process.env["PACKAGE_FILE"] ??
  join(directory, (await run("npm", ["pack", "--silent", "--pack-destination", directory, root])).trim())
await run("tar", ["-xzf", packageFile, "-C", directory, "--no-same-owner"])

const command = [process.execPath, join(import.meta.dirname, "cluster/main.ts"), directory]
const env = { ...process.env, TMPDIR: directory, HOME: directory }
process.exitCode = spawnSync("bwrap", [...outer, ...command], { env, stdio: "inherit" }).status ?? 1
