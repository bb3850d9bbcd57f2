/**
 * The port for lock clients of Redis, encrypted or not. It takes a bounded number of connections, and answers the
 * commands of each in their order.
 */
import { Clock, Effect, Layer, Result } from "effect"
import { createServer, type Socket } from "node:net"
import * as AccessKey from "../../access/AccessKey.ts"
import { Limits } from "../../api/Limits.ts"
import { end, type Places } from "../../net/Places.ts"
import { plainHost, provenBy } from "../../net/Proven.ts"
import * as Turns from "../../net/Turns.ts"
import { makeInlet } from "../../node/transport/Inlet.ts"
import { callerOf, makeCallerOf } from "../access/Caller.ts"
import { Guard } from "../access/Guard.ts"
import { countRefusal, Traffic } from "../metrics/Traffic.ts"
import * as Port from "../Port.ts"
import type { Client } from "./Client.ts"
import * as ClusterGround from "./ClusterBackend.ts"
import { Connection } from "./Connection.ts"
import { notOfferedIn } from "./Errors.ts"
import { RedisError } from "./Reply.ts"
import { scriptBytesMax, Scripts } from "./Scripts.ts"
import { Talk } from "./CommandDispatcher.ts"

export interface Options {
  readonly host: string
  readonly port: number
  /** Further connections are closed at once. Default: 10,000. */
  readonly connectionsMax?: number | undefined
}

export const layer = (options: Options) =>
  Layer.effectDiscard(Effect.gen(function*() {
    const places = yield* Port.makePlaces({ connectionsMax: options.connectionsMax })
    const server = createServer()
    yield* places.serve(server, yield* makeWelcome(places))
    yield* Port.listen(server, "Redis", options)
  }))

/** Serves one client until its connection ends. */
const makeWelcome = Effect.fnUntraced(function*(places: Places) {
  const clock = yield* Clock.Clock
  const traffic = yield* Traffic
  const { valueBytesMax } = yield* Limits
  const guard = yield* Guard
  const makeGround = yield* ClusterGround.make
  const authenticate = yield* makeAuthenticate
  const scripts = new Scripts()
  const turn = Turns.turn(yield* Turns.make)
  let count = 0

  return Effect.fnUntraced(function*(socket: Socket) {
    const pull = makeInlet(socket)
    const client = makeClient(count += 1, socket)
    yield* guard.meet(client.caller)
    const first = yield* places.silent.during(socket, pull)
    const judge = () => {
      const isOne = guard.refusalOf(client.caller, "whoAmI") !== null
      places.setStranger(socket, isOne)
      return isOne
    }
    const talk = new Talk({
      client,
      scripts,
      ground: makeGround(client),
      nowMillis: () => clock.currentTimeMillisUnsafe(),
      authenticate: (key) => authenticate(client, socket, key),
      isStranger: judge
    })
    const connection = new Connection({
      socket,
      talk,
      protocol: () => client.protocol,
      turn,
      commandBytesMax: scriptBytesMax + valueBytesMax,
      noteCommand: () => traffic.redisCommands += 1,
      noteRefusal: (error) => {
        const command = notOfferedIn(error)
        if (command !== undefined) countRefusal(traffic.redisRefusals, command)
      }
    })
    traffic.redisConnections += 1
    socket.once("close", () => traffic.redisConnections -= 1)
    yield* connection.serve(first, pull)
  }, (served, socket) => Effect.ensuring(Effect.ignore(served), Effect.sync(() => end(socket))))
})

const makeClient = (id: number, socket: Socket): Client => ({
  id,
  host: plainHost(socket.localAddress),
  port: socket.localPort ?? 0,
  caller: callerOf(provenBy(socket), null),
  protocol: 2,
  database: 0,
  name: "",
  library: "",
  version: "",
  underWay: 0,
  waits: new Set()
})

/** The rules are those of HTTP: a key counts if nobody can have read it on its way. */
const makeAuthenticate = Effect.gen(function*() {
  const guard = yield* Guard
  const callerOf = yield* makeCallerOf
  return Effect.fnUntraced(function*(client: Client, socket: Socket, text: string) {
    const key = Result.getOrUndefined(AccessKey.parse(text))
    if (key === undefined) {
      // An open cluster asks for no password. Programs that say one to a Redis without a password go on as well.
      const caller = callerOf(provenBy(socket), null)
      if (guard.refusalOf(caller, "whoAmI") !== null) return yield* Effect.fail(noKey)
      client.caller = caller
      return undefined
    }
    const caller = callerOf(provenBy(socket), AccessKey.hashOf(key))
    yield* Effect.mapError(guard.meet(caller), ({ detail }) => new RedisError(`CLUSTERDOWN ${detail}`))
    const refusal = guard.refusalOf(caller, "whoAmI")
    if (refusal !== null) return yield* Effect.fail(new RedisError(`WRONGPASS ${refusal.detail}`))
    client.caller = caller
    return undefined
  })
})

const noKey = new RedisError(
  "WRONGPASS This is no access key of Holdfast, which is the password here. An operator makes one with: holdfast key " +
    "new NAME --may 'acquire:*'"
)
