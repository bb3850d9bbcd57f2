/**
 * Plain HTTP, with one session and a keep-alive connection.
 */
import assert from "node:assert"
import { once } from "node:events"
import { Agent, type IncomingMessage, request } from "node:http"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { type Client, hourMillis, type Reply } from "./Client.ts"

export const connect = async (url: string): Promise<Client> => {
  const agent = new Agent({ keepAlive: true })
  const send = async (method: string, path: string, body?: object): Promise<IncomingMessage> => {
    const headers = body === undefined ? {} : { "content-type": "application/json" }
    const outgoing = request(`${url}/v1/${path}`, { method, headers, agent }).end(JSON.stringify(body))
    const [response] = await once(outgoing, "response")
    if (response.statusCode >= 300) assert.fail(await text(response))
    return response
  }
  const post = async (path: string, body: object): Promise<Reply> =>
    JSON.parse(await text(await send("POST", path, body)))
  const get = async (path: string, query: string): Promise<Reply> =>
    JSON.parse(await text(await send("GET", path + encodeURIComponent(query))))
  const find = (path: string) => async (query: string) => (await get(path, query)).locks.flatMap((lock) => lock.holders)

  const { session } = await post("sessions", { ttlMs: hourMillis })
  const hold: Client["hold"] = async (name, claim, work) => {
    const { token } = await post("locks/acquire", { name, session, waitMs: hourMillis, ...claim })
    await work(token)
    await post("locks/release", { name, session, token })
  }
  return {
    hold,
    share: hold,
    lead: hold,
    free: (name, token) => post("locks/free", { name, token, withinMs: 0 }),
    check: async (name, token) => (await post("locks/check", { name, token })).valid,
    async *watch(prefix) {
      const response = await send("GET", `events?prefix=${encodeURIComponent(prefix)}`)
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
