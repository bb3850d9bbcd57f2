/**
 * Network faults between nodes in separate namespaces: full, partial and one-way partitions. Packets are dropped
 * silently, and no connection is closed. A fault is healed when its effect completes.
 */
import { Effect, Random } from "effect"
import type { Cable } from "../../../support/Namespaces.ts"
import { leaderOf } from "../../../support/NodeStatus.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import type { Fault } from "./Faults.ts"

const cutMillisMin = 200
const cutMillisMax = 5_000
const flapMillisMax = 400
const flapsMax = 6

const someMillis = (max: number) =>
  Effect.flatMap(Random.nextIntBetween(cutMillisMin, max), (millis) => Effect.sleep(millis))

/** The network faults for a cluster connected by these links. */
export const partitions = (cables: ReadonlyArray<Cable>): ReadonlyArray<Fault> => {
  const fault = (name: string, run: Fault["run"]): Fault => ({ name, ends: false, run })
  return [
    fault("node isolated", (nodes) => Effect.flatMap(victim(cables, nodes), cutOff)),
    fault("flapping link", (nodes) => Effect.flatMap(victim(cables, nodes), flap)),
    fault(
      "two nodes partitioned from each other",
      () => Effect.flatMap(shuffled(cables), ([a, b]) => lost(pairs([a!], [b!], true)))
    ),
    fault(
      "packets to one node lost",
      () => Effect.flatMap(shuffled(cables), ([a, b]) => lost(pairs([a!], [b!], false)))
    ),
    fault(
      "packets from one node to all nodes lost",
      (nodes) => Effect.flatMap(victim(cables, nodes), (one) => lost(pairs([one], without(cables, one), false)))
    ),
    fault(
      "packets from all nodes to one lost",
      (nodes) => Effect.flatMap(victim(cables, nodes), (one) => lost(pairs(without(cables, one), [one], false)))
    ),
    fault("split in two, clients reach both sides", () =>
      Effect.flatMap(shuffled(cables), (all) => {
        const size = Math.ceil(all.length / 2)
        return lost(pairs(all.slice(0, size), all.slice(size), true))
      }))
  ]
}

const shuffled = (cables: ReadonlyArray<Cable>) => Random.shuffle(cables)

const without = (cables: ReadonlyArray<Cable>, one: Cable): ReadonlyArray<Cable> =>
  cables.filter((other) => other !== one)

/** Targets the leader's link at least half of the time, because that is the most disruptive. */
const victim = Effect.fnUntraced(function*(cables: ReadonlyArray<Cable>, nodes: ReadonlyArray<TestNode>) {
  const leader = yield* leaderOf(nodes)
  const cable = cables.find(({ site }) => site.host === leader?.host)
  const [anyNode] = yield* shuffled(cables)
  return cable !== undefined && (yield* Random.nextBoolean) ? cable : anyNode!
})

const cutOff = (cable: Cable): Effect.Effect<void> => during(someMillis(cutMillisMax), [cable.pull], [cable.plug])

const flap = Effect.fnUntraced(function*(cable: Cable) {
  const flaps = yield* Random.nextIntBetween(2, flapsMax)
  for (let flapped = 0; flapped < flaps; flapped += 1) {
    yield* during(someMillis(flapMillisMax), [cable.pull], [cable.plug])
    yield* someMillis(flapMillisMax)
  }
})

type Pair = readonly [from: Cable, to: Cable]

const pairs = (some: ReadonlyArray<Cable>, others: ReadonlyArray<Cable>, isBothWays: boolean): ReadonlyArray<Pair> =>
  some.flatMap((from) => others.flatMap((to): Array<Pair> => isBothWays ? [[from, to], [to, from]] : [[from, to]]))

const lost = (between: ReadonlyArray<Pair>): Effect.Effect<void> =>
  during(
    someMillis(cutMillisMax),
    between.map(([from, to]) => () => from.block(to.site.host)),
    between.map(([from, to]) => () => from.unblock(to.site.host))
  )

/** Always heals the fault, even if the run is interrupted. */
const during = (
  time: Effect.Effect<void>,
  begin: ReadonlyArray<() => void>,
  end: ReadonlyArray<() => void>
): Effect.Effect<void> =>
  Effect.acquireUseRelease(
    Effect.sync(() => begin.forEach((act) => act())),
    () => time,
    () => Effect.sync(() => end.forEach((act) => act()))
  )
