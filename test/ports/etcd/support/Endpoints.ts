/**
 * A Holdfast node and a real etcd to compare it with. Each is a cluster of one, and stops with its scope.
 */
import { Effect } from "effect"
import { directory } from "../../../cli/support/Directory.ts"
import * as RealNode from "../../../cli/support/RealNode.ts"
import { freePorts } from "../../../support/FreePorts.ts"
import { find, runProgram, serve } from "../../../support/Process.ts"

const etcdctl = find("etcdctl") ?? ""
const etcd = find("etcd") ?? ""

/** Why tests against etcd are skipped; null if it is installed. */
export const lacking = etcdctl === "" || etcd === ""
  ? "etcd is not installed: apt-get install etcd-client etcd-server"
  : null

export const holdfast = Effect.map(Effect.flatMap(directory, RealNode.start), ({ etcd, http }) => ({ at: etcd, http }))

export const realEtcd = Effect.gen(function*() {
  const [client = 0, peer = 0] = yield* freePorts(2)
  const at = `127.0.0.1:${client}`
  const flags = {
    "data-dir": yield* directory,
    "listen-client-urls": `http://${at}`,
    "advertise-client-urls": `http://${at}`,
    "listen-peer-urls": `http://127.0.0.1:${peer}`,
    "initial-advertise-peer-urls": `http://127.0.0.1:${peer}`,
    "initial-cluster": `default=http://127.0.0.1:${peer}`,
    "unsafe-no-fsync": "true"
  }
  const isUp = Effect.map(ctl(at, "endpoint", "health"), ({ code }) => code === 0)
  yield* serve(etcd, Object.entries(flags).map(([name, value]) => `--${name}=${value}`), isUp)
  return { at }
})

export const ctl = (at: string, ...args: ReadonlyArray<string>) =>
  runProgram(etcdctl, ["--endpoints", at, ...args], "", { env: { ETCDCTL_API: "3", PATH: process.env["PATH"] ?? "" } })
