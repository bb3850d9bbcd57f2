/**
 * The Redis port, with scripts that return the fencing token.
 */
import assert from "node:assert"
import * as Net from "node:net"
import { nilReply, RedisConnection } from "../../../test/support/RedisConnection.ts"
import { type Client, hourMillis } from "./Client.ts"

const tokenKey = "holdfast:token:"

const acquireScript = `
  for _, key in ipairs(KEYS) do if not redis.call('SET', key, ARGV[1], 'NX', 'PX', ARGV[2]) then return end end
  return redis.call('GET', '${tokenKey}' .. KEYS[1])`

const releaseScript = `
  for _, key in ipairs(KEYS) do if redis.call('GET', key) ~= ARGV[1] then return 0 end end
  return redis.call('DEL', unpack(KEYS))`

export const connect = (address: string): Client => {
  const [host = "", port] = address.split(":")
  const connection = new RedisConnection(Net.connect({ host, port: Number(port), noDelay: true }))
  const send = (...args: ReadonlyArray<string>) => new Promise<string>((resolve) => connection.send(args, resolve))
  const ttl = `${hourMillis}`
  /** Unlike a script, a plain `SET` waits briefly in the queue of a held lock. */
  const poll = async (name: string, value: string): Promise<string> =>
    await send("SET", name, value, "NX", "PX", ttl) === nilReply ? poll(name, value) : send("GET", tokenKey + name)
  const holdAll: NonNullable<Client["holdAll"]> = async (names, { value }, work) => {
    const run = (script: string) => send("EVAL", script, `${names.length}`, ...names, value, ttl)
    const token = await run(acquireScript)
    await work(Number(token === nilReply ? await poll(names[0]!, value) : token))
    assert.equal(await run(releaseScript), `:${names.length}`)
  }
  return {
    hold: (name, claim, work) => holdAll([name], claim, work),
    holdAll,
    check: async (name, token) => await send("GET", tokenKey + name) === `${token}`,
    get: async (name) => [{ token: Number((await send("GET", name)).replace("holdfast:", "")) }]
  }
}
