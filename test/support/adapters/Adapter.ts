/**
 * Drives a lock client in another process. An adapter is a small program that reads commands from standard input,
 * calls its client library, and writes events to standard output, one JSON object per line. It exits when its input
 * closes, and ignores commands for a run that is done. The conformance suite and `npm run chaos` use the same adapters.
 *
 * If the variable `ADAPTER_BLOCK_LOGS` is set, the library's log handler blocks forever after reporting a `warning`,
 * unless the language has only one thread.
 */
import { Effect, type Scope } from "effect"
import { keepOnFailure } from "../Logs.ts"
import * as Process from "../Process.ts"

export interface Program {
  readonly command: string
  readonly args: ReadonlyArray<string>
  readonly env?: Readonly<Record<string, string>>
  /** Set if the adapter supports `block`. */
  readonly canBlock?: true
}

export type Transport = "stream" | "http"

/** Returns the variables that select a transport. A client uses the stream by default. */
export const variablesOf = (transport: Transport): Readonly<Record<string, string>> =>
  transport === "http" ? { HOLDFAST_STREAMING: "false" } : {}

export interface RunOptions {
  readonly name: string
  /** Further locks to hold at once. The `granted` event has the token of `name`. */
  readonly also?: ReadonlyArray<string>
  readonly ttlMs: number
  /** The wait limit. 0 tries the lock once, and an absent value waits indefinitely. */
  readonly waitMs?: number
  readonly shared?: boolean
  readonly permits?: number
  readonly take?: number
  readonly atLeastMs?: number
  readonly maxHoldMs?: number
  readonly progressMs?: number
  readonly value?: string
  /** Ignored by a library whose grants have no owner. */
  readonly owner?: string
  /** Campaigns again after each loss. The work of such a run ends as soon as the lock is lost. */
  readonly lead?: boolean
  readonly reentrant?: boolean
  /**
   * The ID of a run whose work makes this call. That run gets no `finish` until this one is done, and may delay its own
   * events until then. An inner run cannot be canceled.
   */
  readonly inside?: number
}

/** `id` identifies a client or a run. Each event carries the `id` of the command that caused it. */
export type Command =
  /** Creates a client, and reports `opened`, or `failed` if the library rejects the configuration. */
  | { readonly op: "open"; readonly id: number; readonly nodes: ReadonlyArray<string> }
  /** Closes the client, and reports `closed`. */
  | { readonly op: "close"; readonly id: number }
  /** Reports the `leader` of an election. */
  | { readonly op: "leader"; readonly id: number; readonly name: string }
  /** Checks a fencing token, and reports `verified`. */
  | { readonly op: "verify"; readonly id: number; readonly name: string; readonly token: number }
  /** Reports the `memory` of the process. */
  | { readonly op: "memory"; readonly id: number }
  /** Blocks the event loop of the process, and then reports `unblocked`. */
  | { readonly op: "block"; readonly id: number; readonly millis: number }
  /** Reports the `leases` of all runs of the process that have been granted. */
  | { readonly op: "leases"; readonly id: number }
  /** Reports the `leader` of an election and each change, until `cancel`. Then reports `done`. */
  | { readonly op: "observe"; readonly id: number; readonly client: number; readonly name: string }
  /** Reports each `change` of a lock, until `cancel`. Then reports `done`. */
  | { readonly op: "watch"; readonly id: number; readonly client: number; readonly prefix: string }
  /** Acquires a lock, reports `granted`, works until `finish` (even after a loss), releases, and reports `done`. */
  | { readonly op: "run"; readonly id: number; readonly client: number } & RunOptions
  /** Acquires and releases another lock inside the work of a run, without a wait limit, and reports `nested`. */
  | { readonly op: "nest"; readonly id: number; readonly name: string }
  /** Releases the lock through the handle of a run, and reports `released`. The work continues. */
  | { readonly op: "release"; readonly id: number }
  /** `check` reports `checked`; `beat` reports progress; `finish` ends the work; `cancel` ends the wait. */
  | { readonly op: "check" | "beat" | "finish" | "cancel"; readonly id: number }

/** The client's view of the lock `name` of a run. An adapter reads `remainingMs` before `held`. */
export interface Lease {
  readonly token: number
  /** The time until the lock is lost, if no further renewal succeeds. */
  readonly remainingMs: number
  readonly held: boolean
}

export type Event =
  | { readonly event: "opened" }
  | { readonly event: "closed" }
  | { readonly event: "unblocked" }
  | { readonly event: "leader"; readonly value: string | null }
  | { readonly event: "verified"; readonly valid: boolean }
  /** The size of the live heap after a full collection. Only differences are meaningful. */
  | { readonly event: "memory"; readonly bytes: number }
  | { readonly event: "leases"; readonly leases: ReadonlyArray<Lease> }
  | { readonly event: "change"; readonly type: string; readonly name: string | null }
  /** A warning of the library. Its `id` is 0. */
  | { readonly event: "warning"; readonly message: string }
  /** Replaces the `opened`, `leader` or `verified` event if the command failed. */
  | { readonly event: "failed" }
  /** Optional, before `granted`: the session of the run, for clients whose lock owner is derived from it. */
  | { readonly event: "session"; readonly session: string }
  | { readonly event: "granted"; readonly token: number }
  | { readonly event: "released" }
  | { readonly event: "checked"; readonly held: boolean }
  | { readonly event: "notice"; readonly by: string }
  /** `cause` is that of the diagnosis, if any, and `message` is that of the error. */
  | { readonly event: "lost"; readonly reason: string; readonly cause: string | null; readonly message: string }
  | { readonly event: "nested"; readonly error: string | null }
  /** `error` is a problem type such as `lock-held`, or `lock-lost`, `cancelled`, `closed` or `unavailable`. */
  | { readonly event: "done"; readonly error: string | null }

type Kind = Event["event"]
type EventOf<K extends Kind> = Extract<Event, { readonly event: K }>

/** The events of one client or run that have not been consumed yet. */
class Inbox {
  readonly #events: Array<Event> = []
  readonly #listeners = new Set<() => void>()
  readonly #exited: Effect.Effect<unknown>

  constructor(exited: Effect.Effect<unknown>) {
    this.#exited = exited
  }

  add(event: Event): void {
    this.#events.push(event)
    for (const listener of this.#listeners) listener()
  }

  /** Removes and returns the oldest pending event that has any of the given kinds. */
  poll<K extends Kind>(...kinds: ReadonlyArray<K>): EventOf<K> | undefined {
    const index = this.#events.findIndex(({ event }) => kinds.includes(event as K))
    return index < 0 ? undefined : this.#events.splice(index, 1)[0] as EventOf<K>
  }

  /** Waits for an event of one of these kinds. */
  next<K extends Kind>(...kinds: ReadonlyArray<K>): Effect.Effect<EventOf<K>> {
    const event = Effect.callback<EventOf<K>>((resume) => {
      const listener = () => {
        const found = this.poll(...kinds)
        if (found === undefined) return
        this.#listeners.delete(listener)
        resume(Effect.succeed(found))
      }
      this.#listeners.add(listener)
      listener()
      return Effect.sync(() => void this.#listeners.delete(listener))
    })
    const crash = Effect.andThen(this.#exited, Effect.die(new Error("the adapter has exited")))
    return Effect.timeoutOrElse(Effect.raceFirst(event, crash), {
      duration: eventTimeoutMillis,
      orElse: () => Effect.die(new Error(`no "${kinds.join("\" or \"")}" event; got ${JSON.stringify(this.#events)}`))
    })
  }
}

/** How long to wait for an adapter event. The limit is generous, because the machine may be busy. */
const eventTimeoutMillis = 60_000

export interface Run {
  readonly id: number
  readonly events: Inbox
  /** Whether the client considers the lock held. */
  readonly isHeld: Effect.Effect<boolean>
  /** Ends the work, and returns the error of the run. */
  readonly finish: Effect.Effect<string | null>
  /** Ends the wait, and returns the error of the run. */
  readonly cancel: Effect.Effect<string | null>
  /** Ends the wait or the work, whichever is in progress, and returns the error of the run. */
  readonly abort: Effect.Effect<string | null>
  readonly beat: Effect.Effect<void>
  /** Releases the lock from inside the work, and waits until that call returns. */
  readonly release: Effect.Effect<void>
  /** Starts a nested acquire. `events` receives `nested` when that has ended. */
  readonly nest: (name: string) => Effect.Effect<void>
}

export interface Client {
  readonly run: (options: RunOptions) => Effect.Effect<Run>
  readonly leader: (name: string) => Effect.Effect<string | null>
  readonly verify: (name: string, token: number) => Effect.Effect<boolean>
  readonly memory: Effect.Effect<number>
  readonly leases: Effect.Effect<ReadonlyArray<Lease>>
  /** The stream ends when the scope closes. */
  readonly observe: (name: string) => Effect.Effect<Inbox, never, Scope.Scope>
  readonly watch: (prefix: string) => Effect.Effect<Inbox, never, Scope.Scope>
  /** Starts to close the client. `events` receives `closed` when the call returns. */
  readonly close: Effect.Effect<void>
  readonly events: Inbox
}

export interface Adapter {
  /** The client closes with the scope. Otherwise, its retries through a stopped proxy would load later scenarios. */
  readonly open: (nodes: ReadonlyArray<string>) => Effect.Effect<Client, never, Scope.Scope>
  /** Returns null if the library rejects the configuration. */
  readonly tryOpen: (nodes: ReadonlyArray<string>) => Effect.Effect<Client | null, never, Scope.Scope>
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
  /** Blocks the event loop for this time. Absent unless the program `canBlock`. */
  readonly block?: (millis: number) => Effect.Effect<unknown>
  /** Receives the warnings of all clients. */
  readonly events: Inbox
}

/** Starts another process of a client library with these variables, optionally under a launcher. */
export type Spawn = (
  env: Readonly<Record<string, string>>,
  launcher?: ReadonlyArray<string>
) => Effect.Effect<Adapter, never, Scope.Scope>

/** Starts an adapter, which is killed when the scope closes. A failure keeps its standard error. */
export const start = Effect.fnUntraced(function*({ args, canBlock, command, env }: Program) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("HOLDFAST_"))
  const inboxes = new Map<number, Inbox>()
  const onLine = (line: string) => {
    const { id, ...event }: Event & { readonly id: number } = JSON.parse(line)
    inboxes.get(id)?.add(event)
    if (event.event === "done") inboxes.delete(id)
  }
  const child = yield* Process.start([command, ...args], { env: { ...Object.fromEntries(inherited), ...env }, onLine })
  yield* keepOnFailure("adapter", child.stderr)
  const events = new Inbox(child.ended)
  inboxes.set(0, events)
  let lastId = 0
  const channel: Channel = {
    send: (command) => child.write(`${JSON.stringify(command)}\n`),
    register: () => {
      inboxes.set(++lastId, new Inbox(child.ended))
      return { id: lastId, events: inboxes.get(lastId)! }
    }
  }
  const adapter: Adapter = {
    events,
    open: (nodes) =>
      Effect.flatMap(
        open(channel, nodes),
        (client) => client === null ? Effect.die(new Error(`cannot open ${nodes.join()}`)) : Effect.succeed(client)
      ),
    tryOpen: (nodes) => open(channel, nodes),
    signal: child.kill,
    ...canBlock && {
      block: (millis) => Effect.andThen(channel.send({ op: "block", id: 0, millis }), events.next("unblocked"))
    }
  }
  return adapter
})

interface Channel {
  readonly send: (command: Command) => Effect.Effect<void>
  readonly register: () => { readonly id: number; readonly events: Inbox }
}

const open = Effect.fnUntraced(function*(channel: Channel, nodes: ReadonlyArray<string>) {
  const { events, id } = channel.register()
  yield* channel.send({ op: "open", id, nodes })
  if ((yield* events.next("opened", "failed")).event === "failed") return null
  const close = yield* Effect.cached(channel.send({ op: "close", id }))
  yield* Effect.addFinalizer(() => close)
  const query = <K extends Kind>(command: Command, kind: K) =>
    Effect.andThen(channel.send(command), events.next<Kind>(kind, "failed")).pipe(
      Effect.repeat({ while: ({ event }) => event === "failed", times: 5 }),
      Effect.flatMap((result) =>
        result.event === kind ? Effect.succeed(result as EventOf<K>) : Effect.die(new Error(`${command.op} failed`))
      )
    )
  const stream = Effect.fnUntraced(function*(command: (id: number) => Command) {
    const opened = channel.register()
    yield* Effect.acquireRelease(channel.send(command(opened.id)), () => channel.send({ op: "cancel", id: opened.id }))
    return opened.events
  })
  const client: Client = {
    events,
    run: (options) => run(channel, id, options),
    leader: (name) => Effect.map(query({ op: "leader", id, name }, "leader"), ({ value }) => value),
    verify: (name, token) => Effect.map(query({ op: "verify", id, name, token }, "verified"), ({ valid }) => valid),
    memory: Effect.map(query({ op: "memory", id }, "memory"), ({ bytes }) => bytes),
    leases: Effect.map(query({ op: "leases", id }, "leases"), ({ leases }) => leases),
    observe: (name) => stream((streamId) => ({ op: "observe", id: streamId, client: id, name })),
    watch: (prefix) => stream((streamId) => ({ op: "watch", id: streamId, client: id, prefix })),
    close
  }
  return client
})

const run = Effect.fnUntraced(function*(channel: Channel, client: number, options: RunOptions): Effect.fn.Return<Run> {
  const { events, id } = channel.register()
  yield* channel.send({ op: "run", id, client, ...options })
  const outcome = Effect.map(events.next("done"), ({ error }) => error)
  const finish = Effect.andThen(channel.send({ op: "finish", id }), outcome)
  return {
    id,
    events,
    isHeld: Effect.andThen(channel.send({ op: "check", id }), Effect.map(events.next("checked"), ({ held }) => held)),
    finish,
    cancel: Effect.andThen(channel.send({ op: "cancel", id }), outcome),
    abort: Effect.andThen(channel.send({ op: "cancel", id }), finish),
    beat: channel.send({ op: "beat", id }),
    release: Effect.andThen(channel.send({ op: "release", id }), Effect.asVoid(events.next("released"))),
    nest: (name) => channel.send({ op: "nest", id, name })
  }
})
