/**
 * The guarantees of `docs/operate/upgrade.md`. A cluster serves the programs and commands of the previous and the
 * current release while its nodes are upgraded one by one and downgraded again, and while authentication is enabled.
 * Holders keep their locks, waiters keep their positions, and no lock is granted twice or denied.
 */
import { assert, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Cluster from "../../support/Cluster.ts"
import { has } from "../../support/Prerequisite.ts"
import { installationOf, previousRelease, type Release } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import {
  assertCommandsWork,
  assertRestores,
  assertStops,
  flagFor,
  holdfast,
  type Nodes,
  startScript,
  versionOf
} from "./Commands.ts"
import { faultsIn } from "./Fact.ts"
import {
  assertEventsArrive,
  assertGrantedInOrder,
  assertUndisturbed,
  end,
  factsOf,
  longHeldLocks,
  type Programs,
  queueUp,
  startProgram
} from "./Programs.ts"

const releases: ReadonlyArray<Release> = ["previous", "current"]

/** Long timeouts prevent elections on a busy machine. */
const timeouts = ["--election-millis-min=2000", "--election-millis-max=4000"]

/** Replaces every node, the leader last, as the manual recommends. */
const replaceAll = Effect.fnUntraced(
  function*(nodes: Nodes, programs: Programs, release: Release, flags?: ReadonlyArray<string>) {
    const { leaderId } = (yield* nodes[0]!.request("GET", "/cluster/status")).body
    for (const node of nodes.toSorted((a, b) => Number(a.nodeId === leaderId) - Number(b.nodeId === leaderId))) {
      console.log(`${node.nodeId} restarts with ${versionOf(release)}`)
      yield* assertStops(node)
      yield* node.restartWith(release, flags)
      yield* assertUndisturbed(nodes, programs)
    }
  }
)

const upgradeAndDowngrade = Effect.fnUntraced(function*(nodes: Nodes, programs: Programs) {
  const held = longHeldLocks(programs).length
  const scripts = yield* Effect.forEach(releases, (release) => startScript(release, nodes))
  yield* assertCommandsWork("current", nodes)
  yield* replaceAll(nodes, programs, "current")
  yield* Effect.forEach(scripts, (releaseWith, at) => releaseWith(releases.at(at - 1)!))
  yield* assertCommandsWork("previous", nodes)
  yield* assertRestores(nodes[0]!, "current", "previous", held)
  yield* replaceAll(nodes, programs, "previous")
  yield* assertRestores(nodes[0]!, "previous", "current", held)
})

/** Follows `docs/operate/security.md`, and returns the programs with access keys. Ends all programs. */
const enableAuthentication = Effect.fnUntraced(function*(nodes: Nodes, programs: Programs) {
  const directory = yield* tempDir
  const keyFile = join(directory, "cluster.pem")
  yield* holdfast("current", ["cluster-key", "new", keyFile])
  yield* replaceAll(nodes, programs, "current", [`--cluster-key-file=${keyFile}`])
  const asOperator = (...args: ReadonlyArray<string>) =>
    holdfast("current", [...args, flagFor(nodes)], { HOLDFAST_CLUSTER_KEY_FILE: keyFile })
  const startWithKey = Effect.fnUntraced(function*(scheme: "rpc" | "https") {
    const file = join(directory, `${scheme}.key`)
    writeFileSync(file, yield* asOperator("key", "new", scheme, "--allow=acquire:*"))
    return yield* startProgram("current", nodes, scheme, file)
  })
  const withKeys = yield* Effect.all([startWithKey("rpc"), startWithKey("https")], { concurrency: 2 })
  yield* assertUndisturbed(nodes, [...programs, ...withKeys])
  yield* end(programs)
  yield* asOperator("auth", "enable")
  yield* assertEventsArrive(withKeys)
  yield* asOperator("auth", "disable")
  yield* assertUndisturbed(nodes, withKeys)
  yield* end(withKeys)
  return withKeys
})

it.live.runIf(has(previousRelease))(
  "a cluster keeps its locks and queues through upgrades, downgrades, backups and enabling authentication",
  () =>
    Effect.gen(function*() {
      // A build would compete with the nodes for the disk.
      yield* Effect.forEach(releases, installationOf)
      const sites = Array.replicate<Cluster.Site>({ ...Cluster.loopback, release: "previous" }, 3)
      const nodes = yield* Cluster.make(sites, timeouts)
      yield* Effect.forEach(nodes, ({ ready }) => ready)
      const programs = yield* Effect.all(
        releases.flatMap((release) => [startProgram(release, nodes, "rpc"), startProgram(release, nodes, "http")]),
        { concurrency: "unbounded" }
      )
      yield* queueUp(nodes[0], programs)
      yield* upgradeAndDowngrade(nodes, programs)
      yield* assertGrantedInOrder(programs)
      const withKeys = yield* enableAuthentication(nodes, programs)
      yield* Effect.forEach(nodes, assertStops)
      assert.deepStrictEqual(faultsIn(factsOf([...programs, ...withKeys])), [])
    })
)
