/**
 * The streaming API without a client library: one session on one WebSocket.
 */
import { once } from "node:events"
import { type Client, cyclesOf, hourMillis, isAlreadyDone, type Reply } from "./Client.ts"

const pingMillis = 10_000

export const connect = async (url: string): Promise<Client> => {
  const socket = new WebSocket(`${url.replace("http", "ws")}/v1/stream`)
  const pending = new Map<number, PromiseWithResolvers<Reply>>()
  socket.addEventListener("message", ({ data }) => {
    for (const reply of JSON.parse(data)) {
      if (reply.status >= 300 && !isAlreadyDone(reply)) pending.get(reply.id)?.reject(new Error(reply.detail))
      else pending.get(reply.id)?.resolve(reply)
      pending.delete(reply.id)
    }
  })
  let [id, seq] = [0, 0]
  const send = (op: string, fields: object = {}): Promise<Reply> => {
    pending.set(++id, Promise.withResolvers())
    socket.send(JSON.stringify([{ id, op, ...fields }]))
    return pending.get(id)!.promise
  }
  await once(socket, "open")
  setInterval(() => void send("ping"), pingMillis)

  const { session } = await send("open", { ttlMs: hourMillis })
  return {
    ...cyclesOf((operation, fields) => send(operation, { ...fields, session, seqDone: seq, seq: ++seq })),
    free: (name, token) => send("free", { name, token, withinMs: 0 }),
    check: async (name, token) => (await send("check", { name, token })).valid,
    get: async (name) => (await send("get", { name })).holders
  }
}
