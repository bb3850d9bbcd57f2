/**
 * The conformance adapter for the TypeScript client. `test/support/adapters/Adapter.ts` defines the protocol.
 */
import { AsyncResource } from "node:async_hooks"
import { createInterface } from "node:readline"
import type { HeldLock } from "../../../../src/client/engine/HeldLock.ts"
import { type Client, createClient, type Lock } from "../../../../src/promise.ts"
import type { Command, Event, Lease } from "../Adapter.ts"

type CommandOf<Op extends Command["op"]> = Extract<Command, { readonly op: Op }>

/** A command that lasts: a lock, or a stream. */
interface Run {
  readonly cancel: AbortController
  readonly finish: PromiseWithResolvers<void>
  lock?: Lock
  beat?: (() => void) | undefined
  /** Calls a function in the asynchronous context of the work. */
  inWork?: (call: () => Promise<void>) => Promise<void>
  nest?: (name: string) => Promise<void>
}

const clients = new Map<number, Client>()
const runs = new Map<number, Run>()

const emit = (id: number, event: Event): void => console.log(JSON.stringify({ id, ...event }))

const onAbort = (signal: AbortSignal, listener: () => void): void =>
  signal.aborted ? listener() : signal.addEventListener("abort", listener)

const errorName = (error: unknown): string => {
  const { _tag: tag, name } = error as { readonly _tag?: string; readonly name: string }
  return name === "AbortError" ? "cancelled" : (tag ?? String(error)).replaceAll(/\B[A-Z]/g, "-$&").toLowerCase()
}

const errorOf = (result: Promise<unknown>): Promise<string | null> => result.then(() => null, errorName)

const reply = async (id: number, event: Promise<Event>): Promise<void> =>
  emit(id, await event.catch((): Event => ({ event: "failed" })))

const start = async (id: number, execute: (run: Run) => Promise<unknown>): Promise<void> => {
  const run: Run = { cancel: new AbortController(), finish: Promise.withResolvers() }
  runs.set(id, run)
  const error = await errorOf(execute(run))
  runs.delete(id)
  emit(id, { event: "done", error })
}

const hold = async (command: CommandOf<"run">, run: Run): Promise<void> => {
  const { also, atLeastMs, id, lead, maxHoldMs, name, permits, progressMs, shared, ttlMs, value, waitMs } = command
  const client = clients.get(command.client)!
  const work = ({ beat, lock, signal }: Pick<Run, "beat"> & { readonly lock: Lock; readonly signal: AbortSignal }) =>
    new Promise<void>((resolve) => {
      run.lock = lock
      run.beat = beat
      run.inWork = AsyncResource.bind((call: () => Promise<void>) => call())
      run.nest = (inner) => run.inWork!(() => client.withLock(inner, { ttl: ttlMs }, () => {}))
      emit(id, { event: "granted", token: lock.token })
      onAbort(lock.notice, () => emit(id, { event: "notice", by: lock.notice.reason.by }))
      onAbort(signal, () => {
        const { diagnosis, message, reason } = signal.reason
        const lost = { event: "lost", reason, cause: diagnosis?.cause ?? null, message } as const
        emit(id, lost)
        if (lead) resolve()
      })
      void run.finish.promise.then(resolve)
    })
  const base = { ttl: ttlMs, wait: waitMs, value, maxHold: maxHoldMs, progress: progressMs, signal: run.cancel.signal }
  const options = {
    ...base,
    mode: shared ? "shared" : "exclusive",
    permits,
    take: command.take,
    atLeast: atLeastMs,
    owner: command.owner,
    reentrant: command.reentrant
  } as const
  if (lead) return client.elect(name, base).lead(work)
  if (also === undefined) return client.withLock(name, options, work)
  return client.withLocks(
    [name, ...also],
    options,
    ({ locks, signal }) => work({ lock: locks.find((lock) => lock.name === name)!, signal })
  )
}

const observe = async ({ client, id, name }: CommandOf<"observe">, { cancel: { signal } }: Run): Promise<void> => {
  for await (const leader of clients.get(client)!.elect(name).observe({ signal })) {
    emit(id, { event: "leader", value: leader?.value ?? null })
  }
}

const watch = async ({ client, id, prefix }: CommandOf<"watch">, { cancel: { signal } }: Run): Promise<void> => {
  for await (const { data, event } of clients.get(client)!.watch(prefix, { signal })) {
    emit(id, { event: "change", type: event, name: "name" in data ? data.name : null })
  }
}

/** Only the Effect API exposes the remaining lease, so this reads the object behind the handle. */
const leaseOf = (lock: Lock): Lease => {
  const key = Object.getOwnPropertySymbols(lock).find(({ description }) => description === "getHeldLock")!
  const { grant, leftMillis }: HeldLock = Reflect.get(lock, key)()
  return { token: grant.token, remainingMs: leftMillis, held: lock.state !== "lost" }
}

const open = async ({ id, nodes }: CommandOf<"open">): Promise<Event> => {
  clients.set(id, await createClient({ nodes }))
  return { event: "opened" }
}

const handle = async (command: Command): Promise<void> => {
  const { id } = command
  const [client, run] = [clients.get(id)!, runs.get(id)]
  switch (command.op) {
    case "open":
      return reply(id, open(command))
    case "close":
      await client.close()
      return emit(id, { event: "closed" })
    case "leader":
      return reply(
        id,
        client.get(command.name).then(({ holders }) => ({ event: "leader", value: holders[0]?.value ?? null }))
      )
    case "verify":
      return reply(id, client.check(command.name, command.token).then((valid) => ({ event: "verified", valid })))
    case "memory":
      globalThis.gc!()
      return emit(id, { event: "memory", bytes: process.memoryUsage().heapUsed })
    case "block":
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.millis)
      return emit(id, { event: "unblocked" })
    case "leases":
      return emit(id, { event: "leases", leases: [...runs.values()].flatMap(({ lock }) => lock ? leaseOf(lock) : []) })
    case "run":
      if (command.inside === undefined) return start(id, (started) => hold(command, started))
      return runs.get(command.inside)!.inWork!(() => start(id, (started) => hold(command, started)))
    case "release":
      await run?.lock!.release()
      return emit(id, { event: "released" })
    case "observe":
      return start(id, (started) => observe(command, started))
    case "watch":
      return start(id, (started) => watch(command, started))
    case "nest":
      return run && emit(id, { event: "nested", error: await errorOf(run.nest!(command.name)) })
    case "check":
      return run && emit(id, { event: "checked", held: run.lock!.state !== "lost" })
    case "beat":
      return run?.beat?.()
    case "finish":
      return run?.finish.resolve()
    case "cancel":
      return run?.cancel.abort()
  }
}

process.on("warning", ({ message, name }) => name === "HoldfastWarning" && emit(0, { event: "warning", message }))
createInterface(process.stdin).on("line", (line) => void handle(JSON.parse(line))).on("close", () => process.exit())
