/**
 * Drives a lock client in another process. An adapter is a small program that reads commands from standard input,
 * calls its client library, and writes events to standard output, one JSON object per line. It exits when its input
 * closes. The conformance suite and `npm run chaos` use the same adapters.
 */
import { Effect, Latch } from "effect"
import { spawn } from "node:child_process"
import { createInterface } from "node:readline"

export interface Program {
  readonly command: string
  readonly args: ReadonlyArray<string>
  readonly env?: Readonly<Record<string, string>>
}

export interface RunOptions {
  readonly name: string
  readonly ttlMs: number
  /** The wait limit. 0 tries the lock once, and an absent value waits indefinitely. */
  readonly waitMs?: number
  readonly shared?: boolean
  readonly permits?: number
  readonly atLeastMs?: number
  readonly value?: string
  /** Campaigns again after each loss. The work of such a run ends as soon as the lock is lost. */
  readonly lead?: boolean
}

/** `id` identifies a client or a run. Each event carries the `id` of the command that caused it. */
export type Command =
  /** Creates a client, and reports `opened`. */
  | { readonly op: "open"; readonly id: number; readonly nodes: ReadonlyArray<string> }
  /** Closes the client, and reports `closed`. */
  | { readonly op: "close"; readonly id: number }
  /** Reports the `leader` of an election. */
  | { readonly op: "leader"; readonly id: number; readonly name: string }
  /** Acquires a lock, reports `granted`, works until `finish` (even after a loss), releases, and reports `done`. */
  | { readonly op: "run"; readonly id: number; readonly client: number } & RunOptions
  /** `check` reports `checked`; `finish` ends the work; `cancel` ends the wait. */
  | { readonly op: "check" | "finish" | "cancel"; readonly id: number }

export type Event =
  | { readonly event: "opened" }
  | { readonly event: "closed" }
  | { readonly event: "leader"; readonly value: string | null }
  /** Replaces the `leader` event if the request failed. */
  | { readonly event: "failed" }
  /** Optional, before `granted`: the session of the run, for clients whose lock owner is derived from it. */
  | { readonly event: "session"; readonly session: string }
  | { readonly event: "granted"; readonly token: number }
  | { readonly event: "checked"; readonly held: boolean }
  | { readonly event: "notice"; readonly by: string }
  | { readonly event: "lost"; readonly reason: string }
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
  readonly events: Inbox
  /** Whether the client considers the lock held. */
  readonly isHeld: Effect.Effect<boolean>
  /** Ends the work, and returns the error of the run. */
  readonly finish: Effect.Effect<string | null>
  /** Ends the wait, and returns the error of the run. */
  readonly cancel: Effect.Effect<string | null>
}

export interface Client {
  readonly run: (options: RunOptions) => Effect.Effect<Run>
  readonly leader: (name: string) => Effect.Effect<string | null>
  /** Starts to close the client. `events` receives `closed` when the call returns. */
  readonly close: Effect.Effect<void>
  readonly events: Inbox
}

export interface Adapter {
  readonly open: (nodes: ReadonlyArray<string>) => Effect.Effect<Client>
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
}

/** Starts an adapter, which is killed when the scope closes. Its standard error is passed through. */
export const start = Effect.fnUntraced(function*({ args, command, env }: Program) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("HOLDFAST_"))
  const child = yield* Effect.acquireRelease(
    Effect.sync(() =>
      spawn(command, args, { env: { ...Object.fromEntries(inherited), ...env }, stdio: ["pipe", "pipe", "inherit"] })
    ),
    (child) => Effect.sync(() => void child.kill("SIGKILL"))
  )
  const exited = Latch.makeUnsafe(false)
  child.on("close", () => exited.openUnsafe())
  child.stdin.on("error", () => {})
  const inboxes = new Map<number, Inbox>()
  createInterface(child.stdout).on("line", (line) => {
    const { id, ...event }: Event & { readonly id: number } = JSON.parse(line)
    inboxes.get(id)?.add(event)
    if (event.event === "done") inboxes.delete(id)
  })
  let lastId = 0
  const channel: Channel = {
    send: (command) => Effect.sync(() => void child.stdin.write(`${JSON.stringify(command)}\n`)),
    register: () => {
      const events = new Inbox(exited.await)
      inboxes.set(++lastId, events)
      return { id: lastId, events }
    }
  }
  const adapter: Adapter = {
    open: (nodes) => open(channel, nodes),
    signal: (signal) => Effect.sync(() => void child.kill(signal))
  }
  return adapter
})

interface Channel {
  readonly send: (command: Command) => Effect.Effect<void>
  readonly register: () => { readonly id: number; readonly events: Inbox }
}

const open = Effect.fnUntraced(function*(channel: Channel, nodes: ReadonlyArray<string>): Effect.fn.Return<Client> {
  const { events, id } = channel.register()
  yield* channel.send({ op: "open", id, nodes })
  yield* events.next("opened")
  return {
    events,
    run: (options) => run(channel, id, options),
    leader: (name) =>
      Effect.andThen(channel.send({ op: "leader", id, name }), events.next("leader", "failed")).pipe(
        Effect.repeat({ while: ({ event }) => event === "failed", times: 5 }),
        Effect.flatMap((result) =>
          result.event === "leader" ? Effect.succeed(result.value) : Effect.die(new Error("cannot read the leader"))
        )
      ),
    close: channel.send({ op: "close", id })
  }
})

const run = Effect.fnUntraced(function*(channel: Channel, client: number, options: RunOptions): Effect.fn.Return<Run> {
  const { events, id } = channel.register()
  yield* channel.send({ op: "run", id, client, ...options })
  const outcome = Effect.map(events.next("done"), ({ error }) => error)
  return {
    events,
    isHeld: Effect.andThen(channel.send({ op: "check", id }), Effect.map(events.next("checked"), ({ held }) => held)),
    finish: Effect.andThen(channel.send({ op: "finish", id }), outcome),
    cancel: Effect.andThen(channel.send({ op: "cancel", id }), outcome)
  }
})
