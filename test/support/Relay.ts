/**
 * A TCP proxy that injects faults: it resets connections, or stops forwarding while both ends still
 * see an open connection.
 */
import { Effect } from "effect"
import * as Net from "node:net"
import { listenPaused } from "./Listener.ts"

export interface Relay {
  readonly port: number
  /** The target port. Without one, the relay closes every connection. */
  target: number | null
  /** The maximum size of a forwarded chunk. */
  chunkBytes: number
  /** The latency that new connections add to data in each direction. */
  delayMillis: number
  /** For each of the first connections, the number of response bytes after which the relay closes it. */
  responseLimits: ReadonlyArray<number>
  /** Receives the forwarded data of both directions. */
  observe: (bytes: Buffer) => void
  /** Resets all connections, and rejects new ones until `heal` is called. */
  readonly cut: () => void
  /** Stops forwarding from the dialer (`onward`) or to it (`back`). */
  readonly hold: (direction: "onward" | "back") => void
  readonly heal: () => void
  /** Applies a fault to the open connections. Their targets notice nothing, and new connections work. */
  readonly breakOpen: (fault: ConnectionFault) => void
  readonly connections: () => { readonly open: number; readonly accepted: number }
}

/** `close` closes the dialer's side at once, and `close on use` when the dialer next sends data. */
type ConnectionFault = "drop responses" | "drop all" | "close" | "close on use"

interface Pair {
  readonly dialer: Net.Socket
  readonly target: Net.Socket
  responseBytesLeft: number
  fault?: ConnectionFault
}

interface State {
  readonly pairs: Set<Pair>
  accepted: number
  isCut: boolean
  readonly held: Set<"onward" | "back">
}

export const relayTo = Effect.fnUntraced(function*(target: number | null, address?: Net.ListenOptions) {
  const state: State = { pairs: new Set(), accepted: 0, isCut: false, held: new Set() }
  const { port } = yield* listenPaused((dialer) => accept(state, relay, dialer), address)
  const relay: Relay = {
    port,
    target,
    chunkBytes: Infinity,
    delayMillis: 0,
    responseLimits: [],
    observe: () => {},
    cut: () => {
      state.isCut = true
      for (const pair of state.pairs) destroy(state, pair)
    },
    hold: (direction) => {
      state.held.add(direction)
      for (const pair of state.pairs) settle(state, pair)
    },
    heal: () => {
      state.isCut = false
      state.held.clear()
      for (const pair of state.pairs) settle(state, pair)
    },
    breakOpen: (fault) => {
      for (const pair of state.pairs) {
        pair.fault = fault
        if (fault === "close") pair.dialer.destroy()
      }
    },
    connections: () => ({ open: state.pairs.size, accepted: state.accepted })
  }
  yield* Effect.addFinalizer(() => Effect.sync(() => relay.cut()))
  return relay
})

export const makeRelay = relayTo(null)

const accept = (state: State, relay: Relay, dialer: Net.Socket): void => {
  const { target: port } = relay
  if (state.isCut || port === null) {
    dialer.destroy()
    return
  }
  const responseBytesLeft = relay.responseLimits[state.accepted] ?? Infinity
  const pair = { dialer, target: Net.connect({ port, host: "127.0.0.1", noDelay: true }), responseBytesLeft }
  state.pairs.add(pair)
  state.accepted += 1
  forward(state, relay, pair, dialer, pair.target)
  forward(state, relay, pair, pair.target, dialer)
  settle(state, pair)
}

const forward = (state: State, relay: Relay, pair: Pair, from: Net.Socket, to: Net.Socket): void => {
  const { chunkBytes, delayMillis, observe } = relay
  const delayed = (step: () => void) => delayMillis === 0 ? step() : void setTimeout(step, delayMillis)
  const pass = (bytes: Buffer) => {
    const isRequest = from === pair.dialer
    if (pair.fault === "close on use" && isRequest) return void from.destroy()
    if (pair.fault === "drop all" || (pair.fault === "drop responses" && !isRequest)) return
    if (!isRequest && bytes.length >= pair.responseBytesLeft) {
      to.write(bytes.subarray(0, pair.responseBytesLeft))
      return void from.destroy()
    }
    if (!isRequest) pair.responseBytesLeft -= bytes.length
    for (let at = 0; at < bytes.length; at += chunkBytes) to.write(bytes.subarray(at, at + chunkBytes))
    observe(bytes)
    if (to.writableNeedDrain) from.pause()
  }
  from.on("data", (bytes: Buffer) => delayed(() => pass(bytes)))
  to.on("drain", () => settle(state, pair))
  from.on("error", () => {})
  from.on("close", () => delayed(() => settle(state, pair)))
}

const settle = (state: State, pair: Pair): void => {
  const { dialer, target } = pair
  // A close is delayed like any other data.
  const isOver = (dialer.destroyed && !state.held.has("onward")) || (target.destroyed && !state.held.has("back"))
  if (isOver && pair.fault === undefined) return finish(state, pair)
  flow(dialer, !state.held.has("onward") && !target.writableNeedDrain)
  flow(target, !state.held.has("back") && !dialer.writableNeedDrain)
}

const flow = (socket: Net.Socket, isOpen: boolean): void => {
  if (isOpen) socket.resume()
  else socket.pause()
}

const finish = (state: State, { dialer, target }: Pair): void => {
  for (const socket of [dialer, target]) socket.destroySoon()
  for (const pair of state.pairs) if (pair.dialer === dialer) state.pairs.delete(pair)
}

const destroy = (state: State, pair: Pair): void => {
  state.pairs.delete(pair)
  for (const socket of [pair.dialer, pair.target]) {
    // A reset during a shutdown fails, and leaves a handle for which Node.js waits forever when the process exits.
    if (socket.writableEnded) socket.destroy()
    else socket.resetAndDestroy()
  }
}
