/**
 * Generates the history that clients of a correct service would record. Each client sends one request at a time to a
 * `LockSpec`, each request takes effect at some point before its reply, and some replies are lost.
 */
import { Rng } from "../../../src/sim/Rng.ts"
import type { Command, Reply } from "../../../src/spec/Commands.ts"
import { LockSpec } from "../../../src/spec/LockSpec.ts"
import type { Operation } from "../history/Operation.ts"

export interface Load {
  readonly seed: number
  readonly operations: number
  readonly clients: number
  readonly locks: number
  /** The fraction of replies that are lost. */
  readonly lost: number
}

interface Grant {
  readonly name: string
  readonly owner: string
  readonly token: number
}

interface Client {
  readonly name: string
  readonly session: string
  isNew: boolean
  held: Grant | undefined
  asked: Asked | undefined
  /** The time of its next action. */
  at: number
}

interface Asked {
  readonly operation: Omit<Operation, "result" | "end">
  readonly command: Command
  isSent: boolean
}

const ttlMs = 400

export const recorded = (load: Load): ReadonlyArray<Operation> => new Recorder(load).run()

class Recorder {
  readonly #load: Load
  readonly #rng: Rng
  readonly #spec = new LockSpec()
  readonly #clients: Array<Client> = []
  readonly #waiting = new Map<string, Client>()
  readonly #history: Array<Operation> = []
  #requests = 0

  constructor(load: Load) {
    this.#load = load
    this.#rng = new Rng(load.seed)
    for (let at = 0; at < load.clients; at++) this.#arrive(at)
  }

  run(): ReadonlyArray<Operation> {
    while (this.#history.length < this.#load.operations) {
      const client = this.#clients.reduce((first, one) => one.at < first.at ? one : first)
      const tick = this.#spec.nextDeadline() ?? Infinity
      if (tick <= client.at) this.#apply(tick, [])
      else this.#act(client)
    }
    return this.#history
  }

  #arrive(at: number, now = 0): void {
    const name = `c${this.#requests++}`
    const session = `session of ${name}`
    this.#clients[at] = {
      name,
      session,
      isNew: true,
      held: undefined,
      asked: undefined,
      at: now + this.#rng.next()
    }
  }

  #act(client: Client): void {
    if (client.asked === undefined) return this.#ask(client)
    const time = client.at
    client.asked.isSent = true
    client.at = Infinity
    this.#apply(time, [client.asked.command])
  }

  #ask(client: Client): void {
    const { name: label, session } = client
    const open = { _tag: "OpenSession", request: `open ${label}`, session, ttlMs, label } as const
    if (client.isNew) this.#apply(client.at, [open])
    client.isNew = false
    const request = `r${this.#requests++}`
    client.asked = { ...this.#draw(client, request), isSent: false }
    this.#waiting.set(request, client)
    client.at += this.#rng.next() * 2
  }

  #draw({ at, held, name: client, session }: Client, request: string): Omit<Asked, "isSent"> {
    const start = Math.round(at * 1e6)
    const name = held?.name ?? `lock ${this.#rng.between(0, this.#load.locks - 1)}`
    const operation = { client, name, start, owner: held?.owner ?? request, token: held?.token ?? null }
    if (held === undefined && this.#rng.chance(0.2)) {
      return { operation: { ...operation, op: "get", owner: "" }, command: { _tag: "Tick" } }
    }
    if (held === undefined) {
      const waitMs = this.#rng.pick([0, 0, 20, 100])
      const params = { mode: "exclusive", permits: 1, lockDelayMs: 0 } as const
      const asked = { lock: name, session, owner: request, params }
      return {
        operation: { ...operation, op: "acquire", waitMs },
        command: { _tag: "Acquire", request, ...asked, waitMs }
      }
    }
    const changes = this.#rng.chance(0.2) ? { ttlMs: this.#rng.pick([ttlMs / 4, ttlMs, 2 * ttlMs]) } : {}
    return this.#rng.chance(0.4)
      ? {
        operation: { ...operation, op: "renew", ...changes },
        command: { _tag: "RenewSession", request, session, ...changes }
      }
      : {
        operation: { ...operation, op: "release" },
        command: { _tag: "Release", request, lock: name, session, token: held.token }
      }
  }

  #apply(time: number, commands: ReadonlyArray<Command>): void {
    for (const { reply, request } of this.#spec.apply(Math.floor(time), commands)) this.#answer(request, reply, time)
    // A read has no reply from the specification, so it takes effect now.
    for (const client of this.#clients) {
      if (client?.asked?.operation.op === "get" && client.asked.isSent) this.#look(client, client.asked, time)
    }
  }

  #look(client: Client, { operation }: Asked, time: number): void {
    const [holder] = this.#spec.lock(operation.name).holders
    this.#record(client, { ...operation, owner: holder?.owner ?? "", token: holder?.token ?? null }, "ok", time)
  }

  #answer(request: string, reply: Reply, time: number): void {
    const client = this.#waiting.get(request)
    this.#waiting.delete(request)
    if (client?.asked === undefined) return
    const { operation } = client.asked
    if (reply._tag === "Granted") {
      client.held = { name: operation.name, owner: operation.owner, token: reply.token }
      const granted = { ...operation, token: reply.token, leaseMs: reply.expiresInMs }
      return this.#record(client, granted, "ok", time)
    }
    if (reply._tag === "SessionRenewed") {
      return this.#record(client, { ...operation, leaseMs: reply.expiresInMs }, "ok", time)
    }
    if (operation.op !== "renew") client.held = undefined
    if (reply._tag === "LockHeld" || reply._tag === "WaitTimedOut") return this.#record(client, operation, "held", time)
    if (reply._tag === "Released") return this.#record(client, operation, "ok", time)
    this.#record(client, operation, operation.op === "acquire" ? "fail" : "not_holder", time, true)
  }

  #record(
    client: Client,
    operation: Asked["operation"],
    result: Operation["result"],
    time: number,
    isGone = false
  ): void {
    const end = Math.round((time + this.#rng.next()) * 1e6)
    const isLost = this.#rng.chance(this.#load.lost)
    const { leaseMs: _, ...withoutLease } = operation
    this.#history.push(
      isLost
        ? { ...withoutLease, token: operation.op === "acquire" ? null : operation.token, result: "unknown", end }
        : { ...operation, result, end }
    )
    client.asked = undefined
    client.at = end / 1e6 + this.#rng.next() * 5
    // Some clients pause for longer than their lease. A client that lost a reply is replaced by a new one.
    if (client.held !== undefined && this.#rng.chance(0.02)) client.at += 2 * ttlMs
    if (isLost || isGone) this.#arrive(this.#clients.indexOf(client), client.at)
  }
}
