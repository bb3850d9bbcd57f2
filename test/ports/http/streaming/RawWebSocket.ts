/** A minimal client of the streaming API on a real socket. */
import { type ClientOptions, WebSocket } from "@effect/platform-node/NodeWS"
import { Effect, Queue } from "effect"
import { json } from "node:stream/consumers"

export type Item = Readonly<Record<string, unknown>>

/** `next` yields the node's items, and then `{ closed: CODE }`. After a rejected handshake, it yields the problem. */
export const connect = Effect.fnUntraced(function*(address: string, options: ClientOptions = {}) {
  const items = yield* Queue.unbounded<Item>()
  const socket = yield* Effect.acquireRelease(
    Effect.sync(() => new WebSocket(`ws://${address}/v1/stream`, options)),
    (opened) => Effect.sync(() => opened.terminate())
  )
  socket.on("error", () => {})
  socket.on("message", (data: Buffer) => Queue.offerAllUnsafe(items, JSON.parse(data.toString())))
  socket.on("close", (closed) => Queue.offerUnsafe(items, { closed }))
  socket.on(
    "unexpected-response",
    (_, response) => void json(response).then((body) => Queue.offerUnsafe(items, body as Item))
  )
  const next = Queue.take(items)
  const response = Effect.repeat(next, { while: ({ event }) => event === "node" })
  const call = (request: Item) =>
    Effect.andThen(Effect.sync(() => socket.send(JSON.stringify([{ id: 1, ...request }]))), response)
  return { socket, first: yield* next, next, call }
})
