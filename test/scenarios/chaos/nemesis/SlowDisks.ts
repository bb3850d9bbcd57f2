/**
 * Disk faults: calls that take long or hang. A fault is healed when its effect completes. It outlasts a restart of its
 * node, so a node may also be killed during a sync, or start on a disk that hangs.
 */
import { Effect, Random } from "effect"
import type { Delays, SlowDisk } from "../../../support/SlowDisk.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import { type Fault, victim } from "./Faults.ts"

const faultMillisMin = 500
const faultMillisMax = 5_000

/** The faults for a cluster whose nodes have these disks, in the same order. */
export const slowDisks = (disks: ReadonlyArray<SlowDisk>): ReadonlyArray<Fault> => {
  const oneDisk = (nodes: ReadonlyArray<TestNode>) => Effect.map(victim(nodes), (node) => [disks[nodes.indexOf(node)]!])
  const fault = (name: string, choose: typeof oneDisk, delays: Effect.Effect<Delays>): Fault => ({
    name,
    ends: false,
    run: Effect.fnUntraced(function*(nodes) {
      for (const disk of yield* choose(nodes)) {
        yield* Effect.acquireRelease(Effect.flatMap(delays, disk.delay), () => disk.heal)
      }
      yield* Effect.sleep(yield* Random.nextIntBetween(faultMillisMin, faultMillisMax))
    }, Effect.scoped)
  })
  const slowSyncs = (millisMax: number) => Effect.map(Random.nextIntBetween(20, millisMax), (sync) => ({ sync }))
  return [
    fault("slow syncs", oneDisk, slowSyncs(2_000)),
    fault("slow syncs on all nodes", () => Effect.succeed([...disks]), slowSyncs(300)),
    fault("hung syncs", oneDisk, Effect.succeed({ sync: Infinity })),
    fault("hung reads, writes and syncs", oneDisk, Effect.succeed({ read: Infinity, write: Infinity, sync: Infinity }))
  ]
}

/** The number of calls that the faults have delayed, on all disks. */
export const delayedCalls = Effect.fnUntraced(function*(disks: ReadonlyArray<SlowDisk>) {
  const counts = yield* Effect.forEach(disks, (disk) => disk.delayedCalls)
  const total = (kind: keyof Delays) => counts.reduce((sum, count) => sum + count[kind], 0)
  return { sync: total("sync"), write: total("write"), read: total("read") }
})

export type DelayedCalls = Effect.Success<ReturnType<typeof delayedCalls>>
