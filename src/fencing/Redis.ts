/**
 * Fencing for Redis: a script that checks the token and runs a command atomically.
 */

/**
 * The prefix of the error message with which the script rejects a stale token.
 *
 * @example
 * ```ts
 * import { redisStaleToken } from "holdfast/fencing"
 *
 * const hasLostItsLock = (error: Error): boolean => error.message.startsWith(redisStaleToken)
 * console.log(hasLostItsLock(new Error("STALETOKEN token 33 is out of date: 34 has been seen")))
 * ```
 */
export const redisStaleToken = "STALETOKEN"

/**
 * The Lua script. `KEYS[1]` stores the highest token, and the remaining keys are those that the command uses. `ARGV[1]`
 * is the token, and the rest of `ARGV` is the command. The script returns the command's reply:
 *
 * ```sh
 * redis-cli EVAL "$SCRIPT" 2 '{report}:fence' '{report}' 33 SET '{report}' 'the new text'
 * ```
 *
 * **Gotchas**
 *
 * The token's key must never expire or be evicted. In Redis Cluster it must be in the same slot as the other keys, so
 * use a hash tag. A Redis failover may lose the latest writes, including tokens. The script fences only exclusive
 * locks, because the holders of a shared lock or a semaphore are all valid at once.
 *
 * @example
 * ```ts
 * import { redisFence } from "holdfast/fencing"
 *
 * // Provided by a client such as `redis` or `ioredis`.
 * type Eval = (script: string, keys: ReadonlyArray<string>, args: ReadonlyArray<string>) => Promise<unknown>
 *
 * export const setFenced = (run: Eval, token: number, text: string) =>
 *   run(redisFence, ["{report}:fence", "{report}"], [`${token}`, "SET", "{report}", text])
 * ```
 */
export const redisFence = `\
local token = tonumber(ARGV[1])
if not token or token < 1 or token > 9007199254740991 or token % 1 ~= 0 then
  return redis.error_reply("ERR the token must be a whole number from 1 to 2^53 - 1")
end
local seen = tonumber(redis.call("GET", KEYS[1]) or "0")
if token < seen then
  local message = "${redisStaleToken} token %.0f is out of date: %.0f has been seen"
  return redis.error_reply(string.format(message, token, seen))
end
redis.call("SET", KEYS[1], string.format("%.0f", token))
if #ARGV == 1 then
  return redis.status_reply("OK")
end
return redis.call(unpack(ARGV, 2))
`
