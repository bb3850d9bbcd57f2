/**
 * Plain HTTP, with one session and a keep-alive connection.
 */
import assert from "node:assert"
import { once } from "node:events"
import { Agent, type IncomingMessage, request } from "node:http"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { type Client, cyclesOf, hourMillis, isAlreadyDone, type Reply } from "./Client.ts"

export const connect = async (url: string): Promise<Client> => {
  const agent = new Agent({ keepAlive: true })
  const send = async (method: string, path: string, body?: object): Promise<IncomingMessage> => {
    const headers = body === undefined ? {} : { "content-type": "application/json" }
    const outgoing = request(`${url}/v1/${path}`, { method, headers, agent }).end(JSON.stringify(body))
    const [response] = await once(outgoing, "response")
    return response
  }
  const call = async (method: string, path: string, body?: object): Promise<Reply> => {
    const response = await send(method, path, body)
    const json = await text(response)
    const reply: Reply = JSON.parse(json)
    assert.ok(response.statusCode! < 300 || isAlreadyDone(reply), json)
    return reply
  }
  const post = (path: string, body: object) => call("POST", path, body)
  const get = (path: string, query: string) => call("GET", path + encodeURIComponent(query))
  const find = (path: string) => async (query: string) => (await get(path, query)).locks.flatMap((lock) => lock.holders)

  const { session } = await post("sessions", { ttlMs: hourMillis })
  return {
    ...cyclesOf((operation, fields) => post(`locks/${operation}`, { session, ...fields })),
    free: (name, token) => post("locks/free", { name, token, withinMs: 0 }),
    check: async (name, token) => (await post("locks/check", { name, token })).valid,
    async *watch(prefix) {
      const response = await send("GET", `events?prefix=${encodeURIComponent(prefix)}`)
      assert.equal(response.statusCode, 200)
      using _ = { [Symbol.dispose]: () => response.on("error", () => {}).destroy() }
      let event = ""
      for await (const line of createInterface(response)) {
        if (line.startsWith("event: ")) event = line.slice("event: ".length)
        if (line.startsWith("data: ")) yield { event, ...JSON.parse(line.slice("data: ".length)) }
      }
    },
    get: async (name) => (await get("lock?name=", name)).holders,
    explain: async (name) => (await get("lock/explain?name=", name)).holders,
    history: async (name) => (await get("lock/history?name=", name)).history,
    search: find("locks?contains="),
    list: find("locks?prefix=")
  }
}
