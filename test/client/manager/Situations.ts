/**
 * Every situation in which a quorum works: the faults of a minority, the addresses of the client, the proxy in front
 * of the nodes, and the kind of client.
 */
import { never } from "../../../src/client/manager/Constants.ts"
import { frozen, type healthy, type Setup, World } from "./World.ts"

type Change = Partial<typeof healthy>

const faults = {
  dead: { isUp: false },
  silent: frozen,
  slow: { responseMillis: never },
  unready: { isReady: false, isFailing: true }
} satisfies Record<string, Change>

/** The fault of each node, or null. */
export type Placement = ReadonlyArray<keyof typeof faults | null>

/** Every way to assign faults to exactly `faulty` of the nodes. */
export const placements = (nodes: number, faulty: number): ReadonlyArray<Placement> => {
  if (faulty < 0 || faulty > nodes) return []
  if (nodes === 0) return [[]]
  return [null, ...keysOf(faults)].flatMap((fault) =>
    placements(nodes - 1, faulty - Number(fault !== null)).map((rest) => [fault, ...rest])
  )
}

export const keysOf = <K extends string>(record: Record<K, unknown>) => Object.keys(record) as Array<K>

interface Topology {
  readonly setup?: Setup
  readonly change?: Change
}

export const topologies = {
  "all addresses": () => ({}),
  "one balancer": () => ({ setup: { isBalanced: true }, change: { dialFailure: "failed" } }),
  // A dial tries the other IP version after 300 ms at the latest.
  "dual-stack names": () => ({ change: { handshakeMillis: 310 } }),
  // Each node has one address that works, and one that does not.
  "one dual-stack name": (nodes) => ({ setup: { blackHoles: nodes } })
} satisfies Record<string, (nodes: number) => Topology>

export const proxies = { passes: "accept", refuses: "refused", ignores: "hang" } as const

const ttlMillis = 15_000

/** A delay of this length counts as unlimited. */
export const limitMillis = 60_000

/** Returns the time that one request takes. */
const call = (world: World, deadlineMillis = never): number => {
  const { completed, now } = world
  world.request({ deadlineMillis })
  world.run(limitMillis, () => world.completed > completed)
  return world.now - now
}

interface Client {
  /** Runs before the faults begin. `phase` is a time within one renewal interval. */
  readonly prepare?: (world: World, phase: number) => void
  /** Runs while the faults last, and returns the client's delay. */
  readonly measure: (world: World, isWorking: () => boolean) => number
}

/** Acquires a lock, and holds it until the client has had the time to open a spare. */
const hold = (world: World, phase: number): void => {
  call(world)
  world.hold(ttlMillis)
  world.run(12_000 + phase)
}

/** Returns the longest time that a request takes, until the client has found a working node. */
const longestRequest = (world: World, isWorking: () => boolean): number => {
  world.resetDelay()
  world.run(limitMillis, isWorking)
  world.run(ttlMillis / 3)
  return world.delayMillis
}

export const clients = {
  "first call": { measure: (world) => call(world) },
  "short wait": { measure: (world) => call(world, 1_000) },
  "after idling": {
    prepare: (world, phase) => {
      call(world)
      world.run(25_000 + phase)
    },
    measure: (world) => call(world)
  },
  "after freezes": {
    prepare: (world) => void call(world),
    measure: (world) =>
      Math.max(...[1, 2, 3, 4].map(() => {
        world.dropConnections()
        world.pause(300_000)
        return call(world)
      }))
  },
  "holder": { prepare: hold, measure: longestRequest },
  // A lock that is released just after the fault reaches the waiter once its active node works.
  "waiter": {
    prepare: (world, phase) => {
      hold(world, 0)
      world.wait()
      world.run(20_000 + phase)
    },
    measure: (world, isWorking) => {
      const { now } = world
      world.run(limitMillis, isWorking)
      return world.now - now
    }
  },
  "busy": {
    prepare: (world, phase) => {
      hold(world, phase)
      world.beBusy(4_000, 100)
      world.run(2_000)
    },
    measure: longestRequest
  }
} satisfies Record<string, Client>

export interface Situation {
  readonly placement: Placement
  readonly topology: keyof typeof topologies
  readonly proxy: keyof typeof proxies
  readonly client: keyof typeof clients
  readonly seed: number
}

export interface Outcome {
  readonly delayMillis: number
  /** The dials since the faults began. */
  readonly dials: number
  readonly isLost: boolean
}

export const simulate = ({ client, placement, proxy, seed, topology }: Situation): Outcome => {
  const { change, setup }: Topology = topologies[topology](placement.length)
  const { measure, prepare }: Client = clients[client]
  const world = new World({ ...setup, nodes: placement.length, seed })
  world.change(world.nodes, { ...change, upgrades: proxies[proxy] })
  prepare?.(world, seed % (ttlMillis / 3))
  const { dials } = world
  const working = new Set(world.nodes.filter((_, at) => placement[at] === null))
  placement.forEach((fault, at) => fault !== null && world.change([world.nodes[at]!], faults[fault]))
  const delayMillis = measure(world, () => world.active !== null && working.has(world.active.node))
  return { delayMillis, dials: world.dials - dials, isLost: world.isLost }
}
