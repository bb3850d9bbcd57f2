/**
 * Emulates regions on one machine. Each node has a network namespace and a slow disk, and reaches the others through a
 * delayed uplink. This process reaches every node without a delay, so that its observations add no time.
 */
import { Effect } from "effect"
import * as Namespaces from "../../test/support/Namespaces.ts"
import * as SlowDisk from "../../test/support/SlowDisk.ts"
import * as SlowLink from "../gray/SlowLink.ts"

export interface Topology {
  /** The round trip of each node's uplink. The round trip between two nodes is the sum of theirs. */
  readonly uplinkMillis: ReadonlyArray<number>
  readonly syncMillis: number
  /** The packet loss between two nodes, in each direction. */
  readonly lossPercent: number
}

export const obstacle = (): string | null => SlowLink.obstacle() ?? SlowDisk.obstacle()

export const make = Effect.fnUntraced(function*({ lossPercent, syncMillis, uplinkMillis }: Topology) {
  const cables = yield* Namespaces.make(uplinkMillis.length)
  const disk = yield* SlowDisk.make({ syncsOnly: true })
  yield* disk.delay({ sync: syncMillis })
  for (const [at, cable] of cables.entries()) {
    const detour = `${cable.bridge}d${at}`
    const impairment = { delayMillis: uplinkMillis[at]! / 2, lossPercent: lossPercent / 2 }
    const impair = yield* SlowLink.make(cable.bridge, impairment, detour)
    yield* impair(cable)
    cable.routeHostVia(detour)
  }
  return { cables, sites: cables.map(({ site }) => ({ ...site, within: [...site.within, ...disk.within] })) }
})
