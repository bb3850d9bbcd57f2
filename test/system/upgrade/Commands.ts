/** Uses the CLI of one release as a shell script would, against nodes of other releases. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { addressesOf, loopback, nodesAt } from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { installationOf, type Release } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import type { TestNode } from "../../support/TestNode.ts"

export type Nodes = ReadonlyArray<TestNode>

export const versionOf = (release: Release): string => typeof release === "string" ? release : release.version

export const flagFor = (nodes: Nodes): string => `--nodes=${addressesOf(nodes).join()}`

/** Runs a command that must succeed, and returns its standard output. */
export const holdfast = Effect.fnUntraced(
  function*(release: Release, args: ReadonlyArray<string>, env: Readonly<Record<string, string>> = {}) {
    const program = [process.execPath, (yield* installationOf(release)).launcher] as const
    const { code, stderr, stdout } = yield* runToEnd(args, { env, program })
    assert.strictEqual(code, 0, `${versionOf(release)}: ${args.join(" ")}: ${stderr}`)
    return stdout
  }
)

/** Acquires a lock with one release. Returns a function that releases it with another. */
export const startScript = Effect.fnUntraced(function*(release: Release, nodes: Nodes) {
  const target = [`script of ${versionOf(release)}`, flagFor(nodes)]
  const { session, token } = JSON.parse(yield* holdfast(release, ["acquire", ...target, "--json", "--ttl=1h"]))
  return (other: Release) => holdfast(other, ["release", ...target, `--session=${session}`, `--token=${token}`])
})

/** Runs a command under a lock, and queries the status of all nodes. */
export const assertCommandsWork = Effect.fnUntraced(function*(release: Release, nodes: Nodes) {
  const token = yield* holdfast(release, ["run", flagFor(nodes), "command", "--", "printenv", "HOLDFAST_TOKEN"])
  assert.isAbove(Number(token), 0)
  const output = yield* holdfast(release, ["status", flagFor(nodes), "--json"])
  const seen: ReadonlyArray<{ readonly status: object | null }> = JSON.parse(output).nodes
  assert.deepStrictEqual(seen.map(({ status }) => status !== null), nodes.map(() => true), output)
})

export const assertStops = Effect.fnUntraced(function*(node: TestNode) {
  assert.isTrue(node.isRunning(), `${node.nodeId} exited unexpectedly`)
  yield* node.kill("SIGTERM")
  assert.strictEqual((yield* node.process().ended).code, 0, `the exit code of ${node.nodeId}`)
})

/** Saves a backup with at least `held` locks. The cluster that `by` restores from it must issue higher tokens. */
export const assertRestores = Effect.fnUntraced(function*(node: TestNode, from: Release, by: Release, held: number) {
  const file = join(yield* tempDir, "backup")
  yield* holdfast(from, ["snapshot", "save", file, flagFor([node])])
  const { lastToken, locks } = JSON.parse(yield* holdfast(by, ["snapshot", "inspect", file, "--json"]))
  assert.isAtLeast(locks, held, `the locks that ${versionOf(by)} finds in a backup of ${versionOf(from)}`)
  const [spare] = yield* nodesAt([{ ...loopback, release: by }])
  const location = [`--node-id=${spare.nodeId}`, `--data-dir=${spare.dataDir}`, `--raft=127.0.0.1:${spare.raftPort}`]
  const decisions = ["--grant-now", ...by === "current" ? ["--keep-keys"] : []]
  yield* holdfast(by, ["snapshot", "restore", file, ...decisions, ...location])
  yield* Effect.andThen(spare.start, spare.ready)
  const { body } = yield* spare.request("POST", "/v1/locks/restored/acquire", { ttlMs: 1_000 })
  assert.isAbove(Number(body["token"]), lastToken, JSON.stringify(body))
  yield* assertStops(spare)
}, Effect.scoped)
