/**
 * Random histories over a small domain (three locks, three clients, two owners, a few seqs), so that collisions are
 * frequent.
 *
 * The generator produces moves, such as "release the grant before last", rather than commands, so that a shrunk history
 * is still meaningful. A `Player` turns moves into commands, based on its earlier commands and replies.
 */
import { Arbitrary, Schema } from "effect"

import type { Acquire, LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import {
  abandon,
  acquire,
  acquireImplicit,
  end,
  free,
  name,
  open,
  queue,
  release,
  renew,
  setValue
} from "./commands.ts"

export const lockNames = ["a", "\ufb01", "\u{1f600}"].map(name)

const Lock = Schema.Literals(["a", "\ufb01", "\u{1f600}"])
const Who = Schema.Literals(["ann", "bob", "cy", "the latest implicit"])
const Mode = Schema.Literals(["exclusive", "shared"])
const Permits = Schema.Literals([1, 2])
/** The TTLs of generated sessions, where 0 means no expiry. */
const Ttl = Schema.Literals([40, 300, 2_000, 0])
const Wait = Schema.Literals([0, 3, 30, 300])
const LockDelay = Schema.Literals([0, 4, 25])
// A fraction stands for an absent value. There are several fractions, so that absence is drawn more often.
const MaxHold = Schema.Literals([0.1, 0.2, 5, 30])
const Seq = Schema.Literals([0.1, 0.2, 1, 2, 3, 4])
const SeqDone = Schema.Literals([0.1, 0.2, 0.3, 0.4, 0, 1, 3])
/** Features added after release 0.1.0. They are drawn rarely, so that the basic features stay well covered. */
const Take = Schema.Literals([0.1, 0.2, 0.3, 2])
const Resize = Schema.Literals([0.1, 0.2, 0.3, 1])
const TakeBack = Schema.Literals([0.1, 0.2, 0.3, 0.4, 0.5, 0, 5, 100])
/** How many of the session's latest grants the acquire declares in `holding`. */
const Holding = Schema.Literals([0.1, 0.2, 1, 3])
/** An index into earlier commands or grants, counted from the latest. */
const Nth = Schema.Literals([0, 1, 2, 5, 9])
const Owners = Schema.Literals(["", "o"])
const asked = { lock: Lock, mode: Mode, permits: Permits, wait: Wait, delay: LockDelay, hold: MaxHold, seq: Seq }
const power = { take: Take, resize: Resize, back: TakeBack, holding: Holding }

const Move = Schema.TaggedUnion({
  Session: { who: Who, does: Schema.Literals(["open", "open again", "renew", "renew for", "end"]), ttl: Ttl },
  Acquire: { who: Who, owner: Owners, done: SeqDone, ...asked, ...power },
  /** A plain acquire, always of the same lock, to build a long queue. */
  Queue: { who: Who, owner: Schema.Literals(["", "o", "p", "q", "r"]), seq: Seq },
  /** Enough owners request one lock that its claims are indexed rather than scanned. */
  Crowd: { who: Who, mode: Mode, wait: Wait, delay: LockDelay, hold: MaxHold },
  AcquireImplicit: { ttl: Ttl, ...asked },
  Retry: { nth: Nth, wait: Wait, seq: Seq, holding: Holding },
  /** A long wait that declares all of the session's grants in `holding`. */
  Cling: { who: Who, owner: Schema.Literals(["o", "p"]), lock: Lock },
  Free: {
    lock: Lock,
    nth: Schema.Literals([0.1, 0.2, 0, 1]),
    within: Schema.Literals([0, 5, 100]),
    whole: Schema.Boolean,
    dry: Schema.Boolean
  },
  Release: { nth: Nth, owner: Schema.Literals(["none", "right", "wrong"]), seq: Seq, done: SeqDone },
  /** A new value for the grant, by its session or by another one. */
  Value: { nth: Nth, who: Schema.Literals(["the holder", "ann", "bob"]) },
  MistakenRelease: { nth: Nth, who: Who, lock: Lock },
  Abandon: { nth: Nth },
  /** An exact duplicate of an earlier command. */
  Copy: { nth: Nth }
})
type Move = typeof Move.Type
type Crowd = typeof Move.cases.Crowd.Type

const crowdSize = 10

const Entry = Schema.Struct({
  pause: Schema.Literals([0, 1, 2, 5, 25]),
  moves: Schema.Array(Move).check(Schema.isMaxLength(5))
})
export type Entry = typeof Entry.Type

export const History = Arbitrary.array(Arbitrary.schema(Entry), { maxLength: 60 })

/** The revocation, if any, that precedes an entry in histories with accounts. Usually there is none. */
const Revocation = Schema.Literals([0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, "revoked", "revoked now"])
export const Revocations = Arbitrary.array(Arbitrary.schema(Revocation), { minLength: 60, maxLength: 60 })

/** The account that ann and bob share in histories with accounts. */
export const account = "crew"

const accountOf = (session: string) => session === "cy" ? undefined : { account }

/** The other locks that a force-release may end. */
const mayEnd = ["a", "\ufb01*"]

/** Adds accounts to commands that create sessions, and permissions to force-releases. */
export const withAccounts = (commands: ReadonlyArray<LockCommand>): ReadonlyArray<LockCommand> =>
  commands.map((command) => {
    if (command._tag === "OpenSession") return { ...command, ...accountOf(command.session) }
    // The client cy authenticates after opening its session.
    if (command._tag === "RenewSession") return { ...command, account: command.session === "cy" ? "late" : account }
    if (command._tag === "Free") return { ...command, mayEnd }
    if (command._tag !== "Acquire") return command
    const limited = command.params.takeBackMs === undefined ? command : { ...command, mayEnd }
    return command.implicitSession ? { ...limited, implicitSession: { ...command.implicitSession, account } } : limited
  })

export class Player {
  time = 0
  readonly #sent: Array<LockCommand> = []
  readonly #acquires = new Map<string, Acquire>()
  readonly #grants: Array<{ readonly acquire: Acquire; readonly token: number }> = []
  #implicitSessions = 0
  #requests = 0

  /** The commands that precede all entries, at time 0. */
  opening(): ReadonlyArray<LockCommand> {
    return ["ann", "bob", "cy"].map((who) => ({ ...open(who, 1_000), notices: who !== "cy" }))
  }

  /** The commands of the next entry, whose timestamp is `time`. */
  commands(entry: Entry): ReadonlyArray<LockCommand> {
    this.time += entry.pause
    return entry.moves.flatMap((move) => {
      const commands = move._tag === "Crowd" ? this.#crowd(move) : present(this.#command(move, this.#request()))
      this.#sent.push(...commands)
      for (const command of commands) if (command._tag === "Acquire") this.#acquires.set(command.request, command)
      return commands
    })
  }

  learn(settled: ReadonlyArray<Settled>): void {
    for (const { reply, request } of settled) {
      const acquire = this.#acquires.get(request)
      if (reply._tag === "Granted" && acquire !== undefined) this.#grants.push({ acquire, token: reply.token })
    }
  }

  #crowd(move: Crowd): ReadonlyArray<LockCommand> {
    return Array.from({ length: crowdSize }, (_, i) =>
      acquire(this.#request(), this.#session(move.who), {
        ...options({ ...move, lock: "\u{1f600}", permits: 1, seq: 0.1 }),
        permits: crowdSize - 2,
        owner: `crowd ${i}`
      }))
  }

  #command(move: Exclude<Move, Crowd>, request: string): LockCommand | undefined {
    switch (move._tag) {
      case "Session": {
        const session = this.#session(move.who)
        if (move.does.startsWith("open")) return open(session, move.ttl || 300, request)
        if (move.does === "end") return end(session, request)
        return renewal(session, request, move, this.#requests)
      }
      case "Acquire":
        return acquire(request, this.#session(move.who), {
          ...options(move),
          ...powerOf(move),
          ...this.#holding(this.#session(move.who), move.holding),
          owner: move.owner,
          ...done(move)
        })
      case "Queue":
        return queue(request, this.#session(move.who), { owner: move.owner, lock: "a", ...seq(move) })
      case "AcquireImplicit":
        this.#implicitSessions++
        return acquireImplicit(request, `implicit ${this.#implicitSessions}`, {
          ...options(move),
          implicitSession: { ttlMs: move.ttl || Infinity, label: `implicit ${this.#implicitSessions}` }
        })
      case "Retry": {
        const earlier = back([...this.#acquires.values()], move.nth)
        if (earlier === undefined) return undefined
        const { implicitSession: _, seq: __, ...same } = earlier
        const again = { ...same, waitMs: move.wait, ...seq(move), ...this.#holding(earlier.session, move.holding) }
        return { ...same, ...acquire(request, earlier.session, again) }
      }
      case "Cling": {
        const session = this.#session(move.who)
        return queue(request, session, { owner: move.owner, lock: move.lock, ...this.#holding(session, 0.1) })
      }
      case "Free":
        return this.#free(move, request)
      case "Release": {
        const grant = back(this.#grants, move.nth)
        if (grant === undefined) return undefined
        const owner = { none: {}, right: { owner: grant.acquire.owner }, wrong: { owner: "x" } }[move.owner]
        const about = { lock: grant.acquire.lock, ...owner, ...seq(move), ...done(move) }
        return release(request, grant.acquire.session, grant.token, about)
      }
      case "Value": {
        const grant = back(this.#grants, move.nth)
        if (grant === undefined) return undefined
        const { lock, session } = grant.acquire
        return setValue(request, move.who === "the holder" ? session : move.who, grant.token, request, lock)
      }
      case "MistakenRelease":
        return release(request, this.#session(move.who), back(this.#grants, move.nth)?.token ?? 0, { lock: move.lock })
      case "Abandon": {
        const earlier = back([...this.#acquires.values()], move.nth)
        return earlier && abandon(request, earlier)
      }
      case "Copy":
        return back(this.#sent, move.nth)
    }
  }

  #free({ dry, lock, nth, whole, within }: typeof Move.cases.Free.Type, request: string): LockCommand {
    const grant = back(this.#grants, nth)
    const named = grant === undefined ? {} : { token: grant.token }
    // Entries of earlier releases end a grant without a notice.
    const noticeOptions = nth === 0.2 ? {} : { repeatsNotice: true }
    const options = { withinMs: within, wholeSession: whole, dryRun: dry, ...named, ...noticeOptions }
    return free(request, grant?.acquire.lock ?? lock, options)
  }

  #holding(session: string, count: number) {
    const grants = this.#grants.filter(({ acquire }) => acquire.session === session)
    const holding = grants.slice(-Math.floor(count) || grants.length)
    return { holding: holding.map(({ acquire, token }) => ({ name: acquire.lock, token })) }
  }

  #request(): string {
    return `r${this.#requests++}`
  }

  #session(who: typeof Who.Type): string {
    return who === "the latest implicit" ? `implicit ${this.#implicitSessions}` : who
  }
}

const present = <A>(a: A | undefined): ReadonlyArray<A> => a === undefined ? [] : [a]

const back = <A>(all: ReadonlyArray<A>, nth: number): A | undefined =>
  Number.isInteger(nth) ? all.at(-1 - nth) : undefined

const seq = (move: { readonly seq: number }) => Number.isInteger(move.seq) ? { seq: move.seq } : {}
const done = (move: { readonly done: number }) => Number.isInteger(move.done) ? { seqDone: move.done } : {}

const ttlFor = ({ does, ttl }: typeof Move.cases.Session.Type) => does === "renew for" ? ttl || Infinity : undefined

/** Some renewals start a minimum hold. */
const renewal = (session: string, request: string, move: typeof Move.cases.Session.Type, count: number) => {
  const leaving = move.does === "renew for" && count % 16 === 3 ? { leaves: true } : undefined
  return { ...renew(session, request, ttlFor(move), numbersFor(count)), ...leaving }
}

/**
 * Returns a `seq` or `seqDone` for a renewal. Any value will do, so it is derived from `count` to avoid a random draw.
 */
const numbersFor = (count: number) => count % 8 < 5 ? { seq: count % 8 } : { seqDone: count % 8 - 5 }

const powerOf = (move: { readonly [K in keyof typeof power]: (typeof power)[K]["Type"] }) => ({
  ...(move.take === 2 ? { take: 2 } : {}),
  ...(move.resize === 1 ? { resize: true } : {}),
  ...(Number.isInteger(move.back) ? { takeBackMs: move.back, repeatsNotice: true } : {})
})

const options = (move: { readonly [K in keyof typeof asked]: (typeof asked)[K]["Type"] }) => ({
  lock: move.lock,
  mode: move.mode,
  permits: move.permits,
  waitMs: move.wait,
  lockDelayMs: move.delay,
  value: `${move.wait}`,
  ...(Number.isInteger(move.hold) ? { maxHoldMs: move.hold } : {}),
  ...seq(move)
})
