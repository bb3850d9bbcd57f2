/**
 * `npm run check -- kubernetes` tests the Helm chart, the plain manifests and the alerts against a real Kubernetes
 * control plane and a real Prometheus. It exits with 77 if a program or a kernel feature is missing.
 *
 * Each scenario runs in its own network and PID namespaces. Pods can therefore use their real ports, nothing can reach
 * another host, and no process outlives the check. Without arguments, `features` and `operations` run in parallel.
 * `rendering` is the part of `features` that starts no pods, and `restore` is the last part of `operations`.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { optionsOf, usageError } from "../CommandLine.ts"
import { missingPrograms } from "./ApiServer.ts"
import { root, run } from "./Commands.ts"
import { buildPrograms } from "./Programs.ts"

const usage = "npm run check -- kubernetes [features | operations | rendering | restore]…"
const { positionals } = optionsOf(usage, { allowPositionals: true })
const names = new Set(["features", "operations", "rendering", "restore"])
if (!positionals.every((name) => names.has(name))) usageError(usage)
const scenarios = positionals.length > 0 ? [...new Set(positionals)] : ["features", "operations"]

const skip = (reason: string): never => {
  console.error(`Skipping the Kubernetes check: ${reason}`)
  return process.exit(77)
}

const fromConda = ["helm", "kubectl", "kube-apiserver", "kube-controller-manager", "bwrap"]
const fromDebian = ["ip", "nsenter", "curl", "go", "etcd", "etcdctl", "redis-cli", "prometheus", "chromium"]
const missing = missingPrograms([...fromConda, ...fromDebian])
if (missing.length > 0) skip(`${missing.join(", ")} not found. .ci/install installs them`)
await run("/usr/bin/python3", ["-c", "import wsproto"]).catch(() => skip("/usr/bin/python3 lacks wsproto"))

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

const passes = async (scenario: string): Promise<boolean> => {
  const home = join(directory, scenario)
  mkdirSync(home)
  symlinkSync(join(directory, "package"), join(home, "package"))
  if (scenario === "features") await buildPrograms(join(home, "programs"))
  const command = [process.execPath, join(import.meta.dirname, "cluster/main.ts"), home, scenario]
  const env = { ...process.env, TMPDIR: home, HOME: home }
  const [code] = await once(spawn("bwrap", [...outer, ...command], { env, stdio: "inherit" }), "exit")
  return code === 0
}

process.exitCode = (await Promise.all(scenarios.map(passes))).includes(false) ? 1 : 0
