/** Requests of a Redis client, over a loopback connection. */
import { Effect } from "effect"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { open } from "../../ports/redis/support/RawRedis.ts"
import { type Probes, type SecuredNode, toResult } from "./SecuredNode.ts"

const release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"

const commands: Readonly<Record<string, readonly [does: Operation, ...command: ReadonlyArray<string>]>> = {
  PING: ["whoAmI", "PING"],
  INFO: ["whoAmI", "INFO"],
  "COMMAND": ["whoAmI", "COMMAND", "COUNT"],
  SET: ["Acquire", "SET", "jobs/a", "v", "NX", "PX", "5000"],
  GET: ["get", "GET", "jobs/a"],
  "GET of a token": ["get", "GET", "holdfast:token:jobs/a"],
  PTTL: ["get", "PTTL", "jobs/a"],
  EVAL: ["get", "EVAL", release, "1", "jobs/a", "v"]
}

export const overRedis = ({ at }: SecuredNode["Service"]): Probes =>
  Object.fromEntries(
    Object.entries(commands).map(([name, [does, ...command]]) => {
      const ask = Effect.fnUntraced(function*(key: string | null) {
        const client = yield* open({ port: Number(at.redis.split(":")[1]), host: "127.0.0.1" })
        const login = key === null ? "" : yield* client.ask("AUTH", "any", key)
        const said = JSON.stringify(String(login).startsWith("-") ? login : yield* client.ask(...command))
        const kind = /^"-(\w+)/.exec(said)?.[1] ?? ""
        return toResult([refusals[kind], said])
      }, Effect.scoped)
      return [name, { does, ask }]
    })
  )

const refusals: Readonly<Record<string, string>> = {
  NOAUTH: "Unauthenticated",
  WRONGPASS: "Unauthenticated",
  NOPERM: "Forbidden"
}
