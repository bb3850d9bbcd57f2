/**
 * `npm run pictures`: regenerates the images in `docs/images`. It takes about three minutes, needs
 * `chromium-headless-shell`, and starts its own cluster on ports from 28081 up.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { failover } from "./failover.ts"
import { captureHealthy, captureIncident, captureLearn } from "./screenshots.ts"
import { createStuckLock, work } from "./workload.ts"

const root = join(import.meta.dirname, "../..")
const [port = "28081"] = process.argv.slice(2)
const http = Number(port)

/** How long the workload runs before and after the leader is killed. */
const [before, after] = [90_000, 60_000]

const url = (node: number) => `http://127.0.0.1:${http + node}`

/** Sends a dashboard action through node `at`, which must differ from its target. */
const act = (at: number, nodeId: string, action: string) =>
  fetch(`${url(at)}/dev/nodes`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ nodeId, action })
  })

const leaderNow = async (at: number): Promise<number> => {
  const status = await (await fetch(`${url(at)}/cluster/status`)).json() as { readonly leaderId: string }
  return Number(status.leaderId.slice(4)) - 1
}

const nameOf = (node: number) => `node${node + 1}`

/** Kills and restarts the leader. Returns a node that stayed up. */
const killLeader = async (): Promise<number> => {
  const leader = await leaderNow(0)
  const witness = (leader + 1) % 3
  await act(witness, nameOf(leader), "kill")
  await setTimeout(15_000)
  await act(witness, nameOf(leader), "start")
  return witness
}

/** Kills a follower other than the witness, and leaves it down. */
const killFollower = async (witness: number): Promise<void> => {
  const leader = await leaderNow(witness)
  const lost = [0, 1, 2].find((node) => node !== leader && node !== witness) ?? 0
  await act(witness, nameOf(lost), "kill")
  await setTimeout(10_000)
}

const dataDir = mkdtempSync(join(tmpdir(), "holdfast-pictures-"))
const ports = [`--http-port=${http}`, `--raft-port=${http + 10}`, `--rpc-port=${http + 20}`, `--data-dir=${dataDir}`]
const dev = spawn(process.execPath, [join(root, "bin/holdfast.js"), "dev", ...ports], { stdio: "ignore" })
const ended = once(dev, "exit")
const stop = new AbortController()
try {
  writeFileSync(join(root, "docs/images/failover.svg"), failover())
  await setTimeout(15_000)
  const nodes = [20, 21, 22].map((rpc) => `127.0.0.1:${http + rpc}`)
  const stuck = await createStuckLock(nodes)
  const working = work(nodes, stop.signal)
  await setTimeout(before)
  const witness = await killLeader()
  await setTimeout(after - 15_000)
  const images = join(root, "docs/images")
  await captureHealthy(url(witness), images)
  await killFollower(witness)
  await captureIncident(url(witness), images)
  await captureLearn(url(witness), images)
  stop.abort()
  await working
  await Promise.all(stuck.map((client) => client.close()))
} finally {
  dev.kill("SIGTERM")
  await ended
  rmSync(dataDir, { recursive: true })
}
