/**
 * The ways in which one node of a simulated cluster is slow. A fault is applied again at every step, until it ends.
 */
import { Effect } from "effect"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { NodeHost } from "../nodes/NodeHost.ts"

export interface SlowFault {
  readonly description: string
  /** The cause that the cluster must name. */
  readonly cause: "disk" | "cpu" | "link"
  readonly step: (target: Target) => Effect.Effect<void>
}

export interface Target {
  readonly host: NodeHost
  readonly elapsedMillis: number
  readonly remainingMillis: number
  /** Delays what the node exchanges with its peers and clients from now on. Called once for each link. */
  readonly delayLinks: (oneWayMillis: () => number) => Effect.Effect<void>
}

export const stepMillis = 10

const slowDisk = (rng: Rng): SlowFault => {
  const millis = rng.pick([200, 500, 1_000, 2_000, 5_000])
  return {
    description: `syncs take ${millis} ms`,
    cause: "disk",
    step: ({ host }) => Effect.sync(() => host.disk.stall(millis))
  }
}

const hungDisk = (): SlowFault => ({
  description: "syncs hang",
  cause: "disk",
  step: ({ host, remainingMillis }) => Effect.sync(() => host.disk.stall(remainingMillis))
})

const slowProcess = (rng: Rng): SlowFault => {
  const periodMillis = rng.pick([100, 200, 500, 1_000, 2_000])
  return {
    description: `the process runs 10% of every ${periodMillis} ms`,
    cause: "cpu",
    step: ({ elapsedMillis, host }) =>
      Effect.sync(() => {
        if (elapsedMillis % periodMillis === 0) host.clock.pause(0.9 * periodMillis)
      })
  }
}

const slowLinks = (rng: Rng): SlowFault => {
  const millis = rng.pick([150, 300, 600])
  return {
    description: `round trips take ${2 * millis} ms`,
    cause: "link",
    step: ({ delayLinks }) => delayLinks(() => millis)
  }
}

/** Linux's shortest retransmission timeout, which doubles with each further loss. */
const retransmitMillis = 200

/** TCP turns a lost packet into a delay of that packet, and of all data behind it. */
const lossyLinks = (rng: Rng): SlowFault => {
  const drawDelay = (): number => {
    let millis = 0
    while (rng.chance(0.3)) millis = 2 * millis + retransmitMillis
    return millis
  }
  return { description: "30% of the packets are lost", cause: "link", step: ({ delayLinks }) => delayLinks(drawDelay) }
}

export const slowFaults = [slowDisk, hungDisk, slowProcess, slowLinks, lossyLinks]
