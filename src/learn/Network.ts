/**
 * The simulated network. Messages take time, and may be dropped or delayed. When a node dies, its connections do not
 * close immediately: as in the Raft paper, its peers only stop receiving messages, until the connection times out.
 */
import type { NodeId } from "../raft/Membership.ts"
import { Rng } from "../sim/Rng.ts"
import type { StateMachine } from "./StateMachine.ts"
import { type Arrival, type Draft, nodeOf, schedule, timings, type World } from "./World.ts"

/** A pseudorandom number between `min` and `max`, determined by the seed and the number of earlier draws. */
export const randomBetween = (draft: Draft, min: number, max: number): number => {
  draft.randomCount += 1
  const rng = new Rng(draft.seed + Math.imul(draft.randomCount, 0x9e3779b9))
  return min + rng.next() * (max - min)
}

export const linkOf = (a: string, b: string): string => a < b ? `${a} ${b}` : `${b} ${a}`

export const isCut = ({ cuts }: World, a: string, b: string): boolean => cuts.includes(linkOf(a, b))

export const send = (
  draft: Draft,
  { from, machine = null, message, to }: Pick<Arrival, "from" | "to" | "message"> & {
    readonly machine?: StateMachine | null
  }
): void => {
  const isBetweenNodes = nodeOf(draft, from) !== undefined && nodeOf(draft, to) !== undefined
  const size = machine === null ? 1 : 2
  const slowness = isBetweenNodes && draft.slow.includes(linkOf(from, to)) ? timings.slowness : 1
  const isLost = isBetweenNodes && randomBetween(draft, 0, 100) < draft.lossPercent
  const at = Math.max(draft.now + timings.delay * size * slowness, lastArrival(draft, from, to) + timings.gap)
  schedule(draft, at, {
    _tag: "Arrival",
    from,
    to,
    message,
    machine,
    sentAt: at - timings.delay * size * slowness,
    isLost
  })
}

/** The arrival time of the last in-flight message on a connection, used to deliver messages in order. */
const lastArrival = ({ scheduled }: Draft, from: string, to: string): number =>
  scheduled.reduce(
    (last, { at, task }) => task._tag === "Arrival" && task.from === from && task.to === to ? at : last,
    0
  )

/** Returns how far along its path (0 to 1) a message is dropped, or null if the message will arrive. */
export const lossPoint = (world: World, { from, isLost, to }: Arrival): number | null =>
  isLost || isCut(world, from, to) ? 0.5 : null

/** Delivers the handshake of a new connection to both ends. */
export const connect = (draft: Draft, a: NodeId, b: NodeId): void => {
  for (const [self, other] of [[a, b], [b, a]] as const) {
    const { state } = nodeOf(draft, other)!
    const isNew = state.initialMembers.length === 0 &&
      !state.configs.some(({ membership }) => membership.members.some(({ nodeId }) => nodeId === other))
    schedule(draft, draft.now + timings.delay - 1, {
      _tag: "Timer",
      to: self,
      event: {
        _tag: "PeerConnected",
        peer: other,
        storeId: state.storeId,
        hasEntries: state.log.lastIndex > 0,
        joins: isNew ? `${other}:9081` : null,
        listed: state.initialMembers.map(({ nodeId }) => nodeId)
      }
    })
  }
}
