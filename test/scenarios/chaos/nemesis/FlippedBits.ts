/**
 * The fault that flips bits in the files of running nodes, up to all of them, and then kills them once they have
 * had time to repair. A node that missed the corruption cannot start again, which ends the run.
 */
import { Effect, Random } from "effect"
import { closeSync, fstatSync, openSync, readdirSync, readSync, writeSync } from "node:fs"
import { join } from "node:path"
import { metric } from "../../../support/NodeProbe.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import { until } from "../../../support/Until.ts"
import type { Fault } from "./Faults.ts"

/** The flag that the nodes need for this fault. */
export const scrubFlag = "--scrub-interval-millis=3000"

const flipsPerNode = 8
const scrubMillisMax = 120_000

export const flippedBits: Fault = {
  name: "flipped bits, then killed (SIGKILL)",
  ends: true,
  run: Effect.fnUntraced(function*(nodes) {
    const victims = (yield* Random.shuffle(nodes)).slice(0, yield* Random.nextIntBetween(1, nodes.length))
    for (const node of victims) yield* Effect.replicateEffect(flipBit(node), flipsPerNode)
    const all = { concurrency: "unbounded", discard: true } as const
    yield* Effect.forEach(victims, scrubbed, all)
    yield* Effect.forEach(victims, (node) => node.kill("SIGKILL"), all)
    yield* Effect.forEach(victims, ({ start }) => start, all)
  })
}

const flipBit = Effect.fnUntraced(function*({ dataDir }: TestNode) {
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" })
  const [name = ""] = yield* Random.shuffle(names.filter((found) => /\.(sqlite|sqlite-wal|snapshot)$/.test(found)))
  const [place, bit] = [yield* Random.next, yield* Random.nextIntBetween(0, 7)]
  // The node may just have replaced the file.
  yield* Effect.ignore(Effect.try(() => {
    const [file, byte] = [openSync(join(dataDir, name), "r+"), new Uint8Array(1)]
    const at = Math.floor(place * fstatSync(file).size)
    if (readSync(file, byte, 0, 1, at) === 1) writeSync(file, Uint8Array.of(byte[0]! ^ 1 << bit), 0, 1, at)
    closeSync(file)
  }))
})

/** Waits for two scrubs, because the first may have begun before the fault. */
const scrubbed = Effect.fnUntraced(function*(node: TestNode) {
  const count = Effect.catchCause(metric(node, "scrubs_total"), () => Effect.succeed(Number.NaN))
  const before = yield* until("the node has metrics", Effect.map(count, (now) => now >= 0 ? now : null), scrubMillisMax)
  const isDone = Effect.map(Effect.delay(count, 250), (now) => now >= before + 2 ? true : null)
  yield* until(`${node.nodeId} has scrubbed its data`, isDone, scrubMillisMax)
}, Effect.orDie)

/** The number of repairs that the nodes have logged. */
export const repairsOf = (nodes: ReadonlyArray<TestNode>): number =>
  nodes.reduce((sum, node) => sum + node.said().split("rewrote the corrupt").length - 1, 0)
