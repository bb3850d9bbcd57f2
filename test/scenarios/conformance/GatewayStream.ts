/**
 * One WebSocket through a gateway. Each request passes through the rule, and is forwarded with a new ID so that the
 * rule can duplicate it. The close of either side passes through unchanged.
 */
import type { WebSocket } from "@effect/platform-node/NodeWS"
import { Effect } from "effect"
import type { IncomingHttpHeaders } from "node:http"
import { type Fields, fieldsOf, type Response, type Rule } from "./GatewayRule.ts"

/** Returns a function that sends an item. Items of the same turn share a message, as they would without a gateway. */
const batching = (socket: WebSocket) => {
  const items: Array<Fields> = []
  return (item: Fields): void => {
    if (items.push(item) === 1) queueMicrotask(() => socket.send(JSON.stringify(items.splice(0))))
  }
}

/** These close codes describe the absence of a code or of a close frame, and cannot be sent. */
const localCodes: ReadonlySet<number> = new Set([1005, 1006])

export const bridge = (
  client: WebSocket,
  node: WebSocket,
  headers: IncomingHttpHeaders,
  rule: Rule,
  mapEvent: (event: Fields) => Fields,
  fork: (effect: Effect.Effect<void>) => unknown
): void => {
  const [toClient, toNode] = [batching(client), batching(node)]
  const pending = new Map<unknown, (response: Response) => void>()
  let lastId = 0
  const forward = (request: Fields) =>
    Effect.callback<Response>((resume) => {
      pending.set(++lastId, (response) => resume(Effect.succeed(response)))
      toNode({ ...request, id: lastId })
    })
  client.on("message", (message) => {
    for (const { id, op, ...fields } of JSON.parse(String(message))) {
      const response = rule({ transport: "stream", op, fields, headers, message }, forward({ op, ...fields }))
      fork(Effect.map(response, ({ body, status }) => toClient({ ...fieldsOf(body), id, status })))
    }
  })
  node.on("message", (message) => {
    for (const { id, ...item } of JSON.parse(String(message))) {
      if (id === undefined) toClient(mapEvent(item))
      pending.get(id)?.({ status: item.status, body: JSON.stringify(item) })
      pending.delete(id)
    }
  })
  for (const [from, to] of [[client, node], [node, client]] as const) {
    from.on("error", () => {}).on("close", (code) => localCodes.has(code) ? to.terminate() : to.close(code))
  }
}
