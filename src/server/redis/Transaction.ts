/**
 * Runs a command on the locks, as if it were one step. First it runs on a picture of them. Then its wishes are carried
 * out, each on the condition that the lock is still as the command has seen it. If one is not, everything begins anew.
 *
 * The first picture has all locks free. So a lock is taken without a look at it before.
 */
import { Effect } from "effect"
import { type Held, Picture, type Seen, type SeenLocks, type Wish } from "./TransactionView.ts"
import { RedisError, type Reply } from "./Reply.ts"

/** What a command does: a function of the locks that it asks for. It throws a `RedisError` if it does nothing. */
export type Program = (picture: Picture) => Reply

type WishOf<Tag> = Extract<Wish, { readonly _tag: Tag }>

export interface Attempt {
  /** The token of the lock. Null if somebody else has it. */
  readonly answer: Effect.Effect<number | null, RedisError>
  /** Gives the lock back if the attempt has got it, or gets it yet. */
  readonly undo: () => void
}

/** The locks of the cluster, for one client. Each change says whether it was made. */
export interface Ground {
  /** `wasTaken` if the command has just failed to take it. */
  readonly read: (name: string, wasTaken: boolean) => Effect.Effect<Seen, RedisError>
  /** What this node knows, which may be outdated. */
  readonly readHere: (name: string) => Effect.Effect<Seen, RedisError>
  /** It may wait a moment for the lock, if nothing else waits for that. */
  readonly take: (wish: WishOf<"Take">, mayWait: boolean) => Attempt
  readonly extend: (wish: WishOf<"Extend">) => Effect.Effect<boolean, RedisError>
  readonly release: (wish: WishOf<"Release">) => Effect.Effect<boolean, RedisError>
}

const roundsMax = 10

/** More locks than anybody takes at once. */
export const locksMax = 100

export const tooManyLocks = () => new RedisError(`ERR A command may use ${locksMax} locks at most.`)

export const transact = Effect.fnUntraced(function*(ground: Ground, program: Program) {
  const released = new Map<string, Held>()
  let seen: SeenLocks = new Map()
  let rounds = 0
  while (rounds < roundsMax) {
    const run = runOn(program, seen)
    const unread = unreadBy(run, seen)
    if (unread.length > 0) {
      if (seen.size + unread.length > locksMax) return yield* Effect.fail(tooManyLocks())
      const left = rounds === 0 && seen.size === 0 ? yield* leave(ground, program, unread) : null
      if (left !== null) return left.reply
      seen = new Map([...seen, ...(yield* readAll(ground, unread, seen))])
      continue
    }
    if (run.error !== null) return yield* Effect.fail(run.error)
    const outcome = yield* carryOut(ground, run, seen, released)
    if (!(outcome instanceof Changed)) {
      return run.picture.needsTokens ? runOn(program, seen, outcome).reply : run.reply
    }
    // What this command has released itself is still as it was, for the command.
    seen = new Map([...outcome.now, ...released])
    rounds += 1
  }
  return yield* refuse("Others change these locks all the time. Nothing was done: try again.")
})

/**
 * A command that only gives back what it has looked at needs no word of the leader. Its value stays on a grant, and a
 * release ends no other grant. Null if the command does something else, or nothing has ended by it.
 */
const leave = Effect.fnUntraced(function*(ground: Ground, program: Program, [name, ...others]: ReadonlyArray<string>) {
  if (name === undefined || others.length > 0) return null
  const seen = yield* ground.readHere(name)
  if (typeof seen === "string") return null
  let asksTime = false
  const held: Held = {
    ...seen,
    // Another node may have extended the lock.
    get expiresInMs() {
      asksTime = true
      return seen.expiresInMs
    }
  }
  const { picture, reply, wishes: [wish] } = runOn(program, new Map([[name, held]]))
  if (wish?._tag !== "Release" || asksTime || picture.asked.size > 1) return null
  return (yield* ground.release(wish)) ? { reply } : null
})

const readAll = (ground: Ground, names: ReadonlyArray<string>, seen: SeenLocks) =>
  Effect.forEach(
    names,
    (name) => Effect.map(ground.read(name, seen.get(name) === "taken"), (found) => [name, found] as const),
    { concurrency: "unbounded" }
  )

const refuse = (detail: string) => Effect.fail(new RedisError(`ERR ${detail}`))

interface Run {
  readonly picture: Picture
  readonly wishes: ReadonlyArray<Wish>
  readonly reply: Reply
  readonly error: RedisError | null
}

const runOn = (program: Program, seen: SeenLocks, tokens?: ReadonlyMap<string, number>): Run => {
  const picture = new Picture(seen, tokens)
  try {
    const reply = program(picture)
    return { picture, wishes: picture.wishes, reply, error: null }
  } catch (error) {
    if (!(error instanceof RedisError)) throw error
    return { picture, wishes: [], reply: null, error }
  }
}

/**
 * The locks that have to be looked at before anything else. Whether an unknown one is free shows when it is taken, but
 * of one that is taken the command has asked more.
 */
const unreadBy = ({ picture, wishes }: Run, seen: SeenLocks): ReadonlyArray<string> => {
  const tried = new Set(wishes.flatMap(({ _tag, name }) => _tag === "Take" && !seen.has(name) ? [name] : []))
  return [...picture.unread].filter((name) => !tried.has(name))
}

/** Some lock was not as the run took it to be. All wishes were undone, except for releases. */
class Changed {
  readonly now: SeenLocks

  constructor(now: SeenLocks = new Map()) {
    this.now = now
  }
}

/** Returns the tokens of the locks that it has taken. Releases come last, because nobody can undo them. */
const carryOut = (ground: Ground, run: Run, seen: SeenLocks, released: Map<string, Held>) => {
  const tokens = new Map<string, number>()
  const attempts: Array<Attempt> = []
  const undo = Effect.sync(() => attempts.forEach((attempt) => attempt.undo()))
  return Effect.gen(function*() {
    for (const wish of run.wishes) {
      if (wish._tag !== "Take") continue
      // A client that hangs up may have got the lock already.
      const attempt = ground.take(wish, run.picture.asked.size === 1)
      attempts.push(attempt)
      const token = yield* attempt.answer
      if (token === null) {
        attempts.pop()
        return yield* Effect.fail(new Changed(new Map([[wish.name, "taken"]])))
      }
      tokens.set(wish.name, token)
    }
    if (tokens.size > 0) yield* verify(ground, run, seen)
    for (const wish of run.wishes) {
      if (wish._tag === "Extend" && !(yield* ground.extend(wish))) return yield* Effect.fail(new Changed())
    }
    for (const wish of run.wishes) {
      if (wish._tag !== "Release" || released.has(wish.name)) continue
      if (!(yield* ground.release(wish))) return yield* Effect.fail(new Changed())
      released.set(wish.name, wish.held)
    }
    return tokens
  }).pipe(
    Effect.onError(() => undo),
    Effect.catchIf((error) => error instanceof Changed, (changed) => Effect.succeed(changed))
  )
}

/**
 * Looks again at the locks that the command has only read. Two commands that each take one lock if the other is free
 * would both succeed otherwise.
 */
const verify = Effect.fnUntraced(function*(ground: Ground, { picture, wishes }: Run, seen: SeenLocks) {
  const changed = new Set(wishes.map(({ name }) => name))
  for (const name of picture.asked) {
    if (changed.has(name)) continue
    const now = yield* ground.read(name, false)
    if (!isSame(seen.get(name), now)) return yield* Effect.fail(new Changed())
  }
})

const isSame = (before: Seen | undefined, now: Seen): boolean =>
  typeof before === "object" && typeof now === "object" ? before.token === now.token : before === now
