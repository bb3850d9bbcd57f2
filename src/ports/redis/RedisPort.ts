/**
 * The Redis-compatible listener, with or without TLS. Sets up the state that connections share, and serves each one.
 */
import { Clock, Effect, Layer } from "effect"
import { createServer, type Socket } from "node:net"
import { Limits } from "../../api/Limits.ts"
import { ClientMemory } from "../../net/ClientMemory.ts"
import { closeGracefully, type ConnectionLimiter } from "../../net/ConnectionLimiter.ts"
import { readSocket } from "../../net/SocketReader.ts"
import { identityOf, plainHost } from "../../net/TlsIdentity.ts"
import { Flow } from "../../node/admission/Flow.ts"
import { Guard } from "../../server/access/AuthorizationGuard.ts"
import { callerOf, credentialIn, makeCallerOf } from "../../server/access/Caller.ts"
import { CurrentClientRegistry } from "../../server/clients/ClientRegistry.ts"
import { DevControl } from "../../server/DevControlEndpoint.ts"
import { LocalNode } from "../../server/LocalNodeState.ts"
import { Traffic } from "../../server/metrics/TrafficCounters.ts"
import { makeRejectionLog } from "../../server/RejectedRequestLog.ts"
import { Pacer } from "../CpuPacer.ts"
import * as ListenerSetup from "../ListenerSetup.ts"
import { BatchQuota } from "./BatchQuota.ts"
import { type Client, makeClient } from "./ClientState.ts"
import { CommandDispatcher } from "./CommandDispatcher.ts"
import { Rejection, UnknownCommand } from "./Errors.ts"
import { Failover } from "./Failover.ts"
import { makeFlush } from "./FlushDb.ts"
import * as LockBackend from "./LockBackend.ts"
import { RedisConnection } from "./RedisConnection.ts"
import { scriptBytesMax, ScriptCache } from "./Scripts.ts"

const clientBytesMax = 32 * 1024 * 1024

export const layer = (options: ListenerSetup.PortOptions) =>
  Layer.effectDiscard(Effect.gen(function*() {
    const limiter = yield* ListenerSetup.makeLimiter("Redis", { connectionsMax: options.connectionsMax })
    const shared = yield* makeShared
    // A client that closes its sending side still gets its replies.
    const server = createServer({ allowHalfOpen: true })
    let count = 0
    yield* Effect.forkScoped(shared.failover.monitor, { startImmediately: true })
    yield* limiter.serve(server, (socket) => serve(shared, limiter, socket, count += 1))
    yield* ListenerSetup.listen(server, "Redis", options)
  }))

const makeShared = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const node = yield* LocalNode
  const traffic = yield* Traffic
  const guard = yield* Guard
  return {
    traffic,
    guard,
    registry: yield* CurrentClientRegistry,
    nowMillis: () => clock.currentTimeMillisUnsafe(),
    commandBytesMax: scriptBytesMax + (yield* Limits).valueBytesMax,
    scripts: new ScriptCache(),
    failover: new Failover(node),
    pacer: yield* Pacer.make(),
    memory: new ClientMemory(clientBytesMax, "largest"),
    batchQuota: new BatchQuota(node.admissionWindow),
    flush: (yield* DevControl) === null ? null : yield* makeFlush,
    authenticateClient: yield* makeAuthenticate,
    logRejection: yield* makeRejectionLog("Redis", traffic.redisRefusals),
    makeBackend: yield* LockBackend.make(
      ({ caller }, name) => guard.permissionsOf(caller)?.allows("acquire", name) ?? true,
      ({ caller }, { grant: { label, token }, name }) =>
        guard.audit(caller, { does: "Release", to: { lock: name, token, holder: label }, outcome: "done" })
    )
  }
})

type Shared = Effect.Success<typeof makeShared>

const serve = Effect.fnUntraced(
  function*(shared: Shared, limiter: ConnectionLimiter, socket: Socket, id: number) {
    const { failover, guard, traffic } = shared
    const pull = yield* readSocket(socket)
    const local = { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 }
    const client = makeClient(id, local, { flow: new Flow(), ...callerOf(identityOf(socket), null) })
    yield* guard.catchUpFor(client.caller)
    const first = yield* limiter.idle.during(socket, pull)
    const { connection, dispatcher: { subscriptions } } = makeConnection(shared, limiter, socket, client)
    yield* failover.listen({
      local,
      publish: (channel, message) => connection.push(subscriptions.messagesFor(channel, message)),
      onQuorumLost: () => subscriptions.count === 0 ? connection.stop() : undefined
    })
    const registration = shared.registry?.add("redis", client)
    traffic.redisConnections += 1
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        traffic.redisConnections -= 1
        registration?.close()
      })
    )
    yield* connection.serve(first, pull)
  },
  Effect.scoped,
  (served, _, __, socket) => Effect.ensuring(Effect.ignore(served), Effect.sync(() => closeGracefully(socket)))
)

const makeConnection = (shared: Shared, limiter: ConnectionLimiter, socket: Socket, client: Client) => {
  const onRejection = (command: string, rejection: Rejection) =>
    shared.logRejection({
      request: rejection instanceof UnknownCommand ? rejection.command : command,
      reason: rejection.reason,
      message: rejection.text,
      from: client.caller.from
    })
  const watchToken = makeTokenWatch(shared.guard, client, socket, () => connection.stop())
  const dispatcher = new CommandDispatcher({
    ...shared,
    client,
    onRejection,
    backend: shared.makeBackend(client),
    authenticate: (key) => Effect.map(shared.authenticateClient(client, socket, key), watchToken),
    needsAuthentication: () => {
      const isDenied = shared.guard.authorize(client.caller, "whoAmI") !== null
      limiter.setUnauthorized(socket, isDenied)
      return isDenied
    }
  })
  const connection = new RedisConnection({
    ...shared,
    socket,
    dispatcher,
    protocol: () => client.protocol,
    onCommand: () => shared.traffic.redisCommands += 1,
    onRejection: (rejection) => onRejection("other", rejection)
  })
  return { connection, dispatcher }
}

/** Builds the handler for `AUTH`. As with HTTP, an access key is accepted only over TLS or from the same machine. */
const makeAuthenticate = Effect.gen(function*() {
  const guard = yield* Guard
  const callerOf = yield* makeCallerOf
  return Effect.fnUntraced(function*(client: Client, socket: Socket, password: string) {
    const credential = credentialIn(password)
    const caller = { flow: client.caller.flow, ...callerOf(identityOf(socket), credential) }
    if (credential !== null) {
      yield* Effect.mapError(guard.catchUpFor(caller), ({ _tag, detail }) => new Rejection("CLUSTERDOWN", _tag, detail))
    }
    // While authentication is optional, any other password is accepted, so that programs can keep their old one.
    const denied = guard.authorize(caller, "whoAmI")
    if (denied === null) return void (client.caller = caller)
    return yield* Effect.fail(new Rejection("WRONGPASS", denied._tag, credential === null ? notAKey : denied.detail))
  })
})

/**
 * Returns a function to call after each AUTH. It closes the connection when its identity token becomes invalid, because
 * Redis libraries get new credentials only when they reconnect.
 */
const makeTokenWatch = (guard: Guard["Service"], client: Client, socket: Socket, close: () => void): () => void => {
  let stop = () => {}
  socket.once("close", () => stop())
  return () => {
    const { caller } = client
    stop()
    if (caller.token === undefined || socket.destroyed) return
    stop = guard.watchPermission(caller, "whoAmI", undefined, () => client.caller === caller ? close() : undefined)
  }
}

const notAKey = "The password must be a Holdfast access key. To create one: holdfast key new NAME --allow 'acquire:*'"
