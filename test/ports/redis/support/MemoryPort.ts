/**
 * Connections of the Redis port without sockets, on an in-memory cluster whose time only the test advances.
 */
import { type Cause, Effect, Fiber, Layer, Queue } from "effect"
import { SecureRandom } from "effect/crypto"
import { defaults, Limits } from "../../../../src/api/Limits.ts"
import { ClientMemory } from "../../../../src/net/ClientMemory.ts"
import { Pacer } from "../../../../src/ports/CpuPacer.ts"
import { BatchQuota } from "../../../../src/ports/redis/BatchQuota.ts"
import { makeClient } from "../../../../src/ports/redis/ClientState.ts"
import { CommandDispatcher, type DispatcherContext } from "../../../../src/ports/redis/CommandDispatcher.ts"
import { Failover } from "../../../../src/ports/redis/Failover.ts"
import * as LockBackend from "../../../../src/ports/redis/LockBackend.ts"
import { RedisConnection } from "../../../../src/ports/redis/RedisConnection.ts"
import { ScriptCache } from "../../../../src/ports/redis/Scripts.ts"
import { noCredentials } from "../../../../src/server/access/Caller.ts"
import { LocalNode } from "../../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../../src/server/locks/ClusterLocks.ts"
import { Locks, makeLocks } from "../../../../src/server/locks/Locks.ts"
import type { SessionOperation } from "../../../../src/server/locks/SessionOperations.ts"
import * as MemoryNode from "../../../../src/testing/MemoryNode.ts"
import { decode, encode, type WireReply } from "./RawRedis.ts"

export const cluster = Layer.merge(ClusterLocks.layer, LocalNode.layer).pipe(
  Layer.provideMerge(MemoryNode.layer),
  Layer.provideMerge(SecureRandom.layerWebCrypto),
  Layer.provideMerge(Layer.succeed(Limits, defaults))
)

/** A command as one string with spaces, or as its words. */
export type Line = string | ReadonlyArray<string | number>

export interface Options extends Partial<DispatcherContext> {
  readonly from?: string
  readonly memory?: ClientMemory
  readonly batchQuota?: BatchQuota
  readonly mayAcquire?: LockBackend.MayAcquire
  readonly onForeignRelease?: LockBackend.OnForeignRelease
  /** Replaces parts of the cluster as this connection sees it. */
  readonly locks?: (locks: Locks["Service"]) => Partial<Locks["Service"]>
}

export const connect = Effect.fnUntraced(function*(options: Options = {}) {
  const real = yield* Locks
  const { locks, operations, pause, resume } = pausable({ ...real, ...options.locks?.(real) })
  const { mayAcquire = () => true, onForeignRelease } = options
  const makeBackend = yield* Effect.provideService(LockBackend.make(mayAcquire, onForeignRelease), Locks, locks)
  const client = makeClient(1, { host: "10.0.0.1", port: 6379 }, { ...noCredentials, from: options.from ?? "10.0.0.7" })
  const rejections: Array<string> = []
  const pacer = options.pacer ?? new Pacer((go) => go())
  const dispatcher = new CommandDispatcher({
    client,
    pacer,
    backend: makeBackend(client),
    scripts: new ScriptCache(),
    failover: new Failover(yield* LocalNode),
    flush: null,
    nowMillis: () => 0,
    authenticate: () => Effect.void,
    needsAuthentication: () => false,
    onRejection: (command, { reason }) => rejections.push(`${command} ${reason}`),
    ...options
  })
  const [input, output] = [yield* Queue.make<Uint8Array, Cause.Done>(), yield* Queue.make<WireReply>()]
  const socket = makeSocket(output)
  const connection = new RedisConnection({
    socket,
    dispatcher,
    pacer,
    memory: options.memory ?? new ClientMemory(Infinity),
    batchQuota: options.batchQuota ?? new BatchQuota(() => Infinity),
    protocol: () => client.protocol,
    commandBytesMax: 20_480,
    onCommand: () => {},
    onRejection: ({ reason }) => rejections.push(reason)
  })
  const served = yield* Effect.forkScoped(connection.serve([], Queue.takeAll(input)))
  const [closed, bytes] = [Fiber.join(served), () => connection.bytes]
  return { ...clientSide(input, output, socket), closed, bytes, rejections, operations, pause, resume }
})

const clientSide = (
  input: Queue.Queue<Uint8Array, Cause.Done>,
  output: Queue.Queue<WireReply>,
  socket: ReturnType<typeof makeSocket>
) => {
  const write = (bytes: string) => Effect.andThen(Queue.offer(input, Buffer.from(bytes, "latin1")), settle)
  const send = (...lines: ReadonlyArray<Line>) =>
    write(lines.map((line) => encode(typeof line === "string" ? line.split(" ") : line)).join(""))
  const receive = (count: number) => Effect.replicateEffect(Queue.take(output), count)
  const pipeline = (...lines: ReadonlyArray<Line>) => Effect.andThen(send(...lines), receive(lines.length))
  const ask = (line: Line) => Effect.map(pipeline(line), ([reply = null]) => reply)
  const end = Effect.andThen(Queue.end(input), settle)
  // Like a socket that is reset, this discards the unread input.
  const reset = Effect.suspend(() => {
    socket.destroy()
    return Effect.andThen(Queue.clear(input), end)
  })
  return { ask, pipeline, send, write, receive, end, reset, socket, output }
}

/** Lets all fibers run until they wait. */
const settle = Effect.repeat(Effect.yieldNow, { times: 5 }).pipe(Effect.asVoid)

const makeSocket = (output: Queue.Queue<WireReply>) => ({
  writable: true,
  writableLength: 0,
  write(text: string) {
    for (let at = 0; at < text.length;) {
      const [reply, end] = decode(text, at)!
      Queue.offerUnsafe(output, reply)
      at = end
    }
    return true
  },
  destroy(): never {
    this.writable = false
    return this as never
  }
})

/** While paused, changes are submitted but not committed. `operations` has the tag of each submitted change. */
const pausable = (real: Locks["Service"]) => {
  const operations: Array<SessionOperation["_tag"]> = []
  let held: Array<() => void> | null = null
  const perform: Locks["Service"]["perform"] = (...args) => {
    if (args[0]._tag !== "EndSession") operations.push(args[0]._tag)
    if (held === null) return real.perform(...args)
    held.push(() => real.perform(...args))
    return () => {}
  }
  const resume = Effect.suspend(() => {
    // Changes that follow from these come after all of them, as in the log.
    for (const commit of held ?? []) commit()
    held = null
    return settle
  })
  return { locks: makeLocks({ ...real, perform }), operations, pause: Effect.sync(() => void (held = [])), resume }
}

/** Makes an acquire fail at once instead of waiting in the queue, which would need the clock to advance. */
export const withoutWaiting: NonNullable<Options["locks"]> = (locks) => ({
  perform: (operation, ...rest) =>
    locks.perform(operation._tag === "Acquire" ? { ...operation, waitMs: 0 } : operation, ...rest)
})

export const release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"

export const extend =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0"
