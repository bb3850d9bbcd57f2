/**
 * Counts the commits for which a Redis extension waits behind a long pipeline of acquires on its connection.
 */
import { Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import type { RedisConnection, RedisReply } from "../../test/support/RedisConnection.ts"
import { connect } from "./redlock/Redlock.ts"

export const acquireCount = 1_000

const extendScript = "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('pexpire',KEYS[1],ARGV[2]) end"

const acquire = (name: string) => ["SET", name, "holder", "NX", "PX", "60000"]

/** Returns the reply to the last command. */
const pipeline = (connection: RedisConnection, commands: ReadonlyArray<ReadonlyArray<string>>) =>
  Effect.callback<RedisReply>((resume) => {
    for (const command of commands.slice(0, -1)) connection.send(command, () => {})
    connection.send(commands.at(-1)!, (reply) => resume(Effect.succeed(reply)))
  })

/** The count is that of all log entries, so it can include a tick. */
export const measure = Effect.gen(function*() {
  const { loopback } = Cluster
  const { redis, sites } = yield* Cluster.withCompatPorts([loopback, loopback, loopback])
  const nodes = yield* Cluster.make(sites)
  const { leader } = yield* Cluster.caughtUp(nodes)
  const connection = yield* connect(redis[nodes.indexOf(leader)]!)
  yield* pipeline(connection, [acquire("bench/held")])
  const before = yield* leader.status
  const reply = yield* pipeline(connection, [
    ...Array.from({ length: acquireCount }, (_, at) => acquire(`bench/${at}`)),
    ["EVAL", extendScript, "1", "bench/held", "holder", "60000"]
  ])
  if (reply !== ":1") return yield* Effect.die(new Error(`the extension returned ${reply}`))
  return { commits: (yield* leader.status).commitIndex - before.commitIndex }
}).pipe(Effect.scoped)
