/**
 * The cost of every command and query is at most linear in the size of what it touches. Every node applies a command
 * without yielding, so a quadratic command stalls the whole cluster.
 *
 * Sequences of commands are measured too, because a linear command that every waiter sends is quadratic in total.
 *
 * Each case runs at two sizes, and its steps are counted. A new command or query does not compile without a case.
 */
import { stepsOf } from "./support/StepCounter.ts"

import { assert, describe, it } from "@effect/vitest"
import { Array } from "effect"
import { SessionHash } from "../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import { answer, type LockQuery } from "../../src/lock/LockQuery.ts"
import type { LockReply } from "../../src/lock/LockReply.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import * as Command from "./support/commands.ts"
import { deleteKey, keyTxn, prefix, putKey, take, transact, transactBatch } from "./support/transactions.ts"

const { acquire, end, free, name, open, queue, release, renew, tick, token } = Command

/** Ten times this size is below the limit of the deadlock search, past which the search is cheap. */
const baseSize = 90

/** Ten times the steps, plus a margin for sorting. A quadratic operation needs up to a hundred times. */
const growthMax = 16

type Commands = ReadonlyArray<LockCommand>
type State = (size: number) => Commands

const each = (size: number, commands: (at: number) => LockCommand | Commands): Commands =>
  Array.makeBy(size, commands).flat()

const ttlMs = 10_000
const session = (label: string, notices = false) => ({ ...open(label, ttlMs), notices, account: "app" }) as LockCommand

/** The session `one` holds many locks. */
const manyLocks: State = (
  size
) => [session("one"), ...each(size, (at) => acquire(`a${at}`, "one", { lock: `l/${at}` }))]

/** Many sessions share the lock `l`. */
const readers = (notices: boolean): State => (size) =>
  each(size, (at) => [session(`s${at}`, notices), acquire(`a${at}`, `s${at}`, { mode: "shared" })])

/** Many owners in the session `one` share the lock `l`. */
const readersOfOneSession: State = (size) => [
  session("one"),
  ...each(size, (at) => acquire(`a${at}`, "one", { mode: "shared", owner: `o${at}` }))
]

/** The session `one` holds `l` with token 1, and many readers wait. */
const waitingReaders: State = (size) => [
  session("one"),
  acquire("a", "one"),
  ...each(size, (at) => [session(`s${at}`), queue(`w${at}`, `s${at}`, { mode: "shared" })])
]

/** The semaphore `l` is full, and as many acquires wait. */
const fullSemaphore: State = (size) =>
  each(2 * size, (at) => [session(`s${at}`), queue(`a${at}`, `s${at}`, { permits: size, maxHoldMs: 5_000 + at })])

/** A job holds `job`, and its tasks in the session `one` wait for `l`. */
const fanOut: State = (size) => [
  ...["job", "one", "other"].map((label) => session(label)),
  acquire("j", "job", { lock: "job" }),
  acquire("a", "other"),
  ...each(size, (at) => queue(`w${at}`, "one", { owner: `o${at}`, holding: [{ name: "job", token: 1 }] }))
]

/** Each holder of the full semaphore `l` holds or awaits a permit of `database`. */
const nestedSemaphores: State = (size) => [
  ...each(size, (at) => [session(`s${at}`), acquire(`a${at}`, `s${at}`, { permits: size })]),
  ...each(
    size,
    (at) => queue(`d${at}`, `s${at}`, { lock: "database", permits: size / 3, holding: [{ name: "l", token: at + 1 }] })
  )
]

/** The holder of each lock `c…` waits for the next one. The last holder does not wait. */
const chain: State = (size) => [
  ...each(size, (at) => [session(`s${at}`), acquire(`a${at}`, `s${at}`, { lock: `c${at}` })]),
  ...each(
    size - 1,
    (at) => queue(`w${at}`, `s${at}`, { lock: `c${at + 1}`, holding: [{ name: `c${at}`, token: at + 1 }] })
  )
]

/** Many etcd clients queue for `l`. */
const etcdQueue: State = (size) =>
  each(size, (at) => [session(`s${at}`), keyTxn(`p${at}`, { success: [putKey(`s${at}`)] })])

const range = { _tag: "Get", range: prefix("l"), sortTarget: "createRevision", sortOrder: "ascend" } as const
const namesOf = (size: number) => Array.makeBy(size, (at) => name(`l/${at}`))
const takes = (size: number) => namesOf(size).map((lock) => take(lock, `redis ${lock}`))
const asNewcomer = (options: Parameters<typeof queue>[2]) =>
  queue("x", "new", { implicitSession: { ttlMs, label: "new" }, ...options })
const nested = { holding: [{ name: "outer", token: 1e6 }] }

interface CommandCase<Tag> {
  readonly title: string
  readonly state: State
  readonly command: (size: number) => LockCommand
  /** The command's entry also expires the sessions, or revokes their account. */
  readonly entry?: "expiry" | "revocation"
  /** One of the entry's replies, which shows that the case does what its title says. */
  readonly reply: LockReply["_tag"] | (Tag extends "Acquire" | "Tick" ? null : never)
}

const commandCases: { readonly [Tag in LockCommand["_tag"]]: Array.NonEmptyReadonlyArray<CommandCase<Tag>> } = {
  OpenSession: [{ title: "beside many", state: readers(true), command: () => session("new"), reply: "SessionOpened" }],
  RenewSession: [
    { title: "with many locks", state: manyLocks, command: () => renew("one"), reply: "SessionRenewed" },
    {
      title: "with many revocation notices",
      state: (size) => [...readersOfOneSession(size), asNewcomer({ takeBackMs: 5_000 })],
      command: () => renew("one"),
      reply: "SessionRenewed"
    },
    { title: "that leaves many queues", state: fanOut, command: () => Command.leave("one"), reply: "SessionExpired" }
  ],
  EndSession: [
    { title: "with many locks", state: manyLocks, command: () => end("one"), reply: "SessionEnded" },
    { title: "with many nested waiters", state: fanOut, command: () => end("one"), reply: "SessionExpired" }
  ],
  Acquire: [
    {
      title: "that is nested in nested semaphores",
      state: nestedSemaphores,
      command: (size) => asNewcomer({ permits: size, ...nested }),
      reply: null
    },
    {
      title: "that is nested behind a chain of waits",
      state: chain,
      command: () => asNewcomer({ lock: "c0", ...nested }),
      reply: null
    },
    {
      title: "that closes a long cycle",
      state: chain,
      command: (size) => queue("x", `s${size - 1}`, { lock: "c0", holding: [{ name: `c${size - 1}`, token: size }] }),
      reply: "Deadlock"
    },
    ...Object.entries({
      "sessions with notices": readers(true),
      "sessions without notices": readers(false),
      "one session": readersOfOneSession
    }).map(([holders, state]) => ({
      title: `that takes back a lock from the readers of ${holders}`,
      state,
      command: () => asNewcomer({ takeBackMs: 5_000, mayEnd: ["l*"] }),
      reply: null
    })),
    {
      title: "that enlarges a semaphore",
      state: fullSemaphore,
      command: (size) => asNewcomer({ permits: 3 * size, resize: true }),
      reply: "Granted"
    }
  ],
  Release: [
    { title: "before many readers", state: waitingReaders, command: () => release("x", "one", 1), reply: "Granted" },
    {
      title: "that completes the run key of many waiters",
      state: (size) => each(size, (at) => [session(`s${at}`), queue(`w${at}`, `s${at}`, { runKey: "k" })]),
      command: () => Command.complete("x", "s0", 1),
      reply: "AlreadyDone"
    }
  ],
  Forget: [{
    title: "of many locks",
    state: (size) => [
      session("one"),
      ...each(size, (at) => [
        acquire(`a${at}`, "one", { lock: `l/${at}`, runKey: "k" }),
        Command.complete(`c${at}`, "one", at + 1, { lock: `l/${at}` })
      ])
    ],
    command: () => Command.forget("x", "l/", { byPrefix: true }),
    reply: "Forgotten"
  }],
  SetValue: [{
    title: "among many readers",
    state: readers(true),
    command: () => Command.setValue("x", "s0", 1, "value"),
    reply: "ValueSet"
  }],
  Abandon: [{
    title: "before many readers",
    state: waitingReaders,
    command: () => Command.abandon("x", acquire("a", "one")),
    reply: "Granted"
  }],
  Free: [
    { title: "among many readers", state: readers(true), command: () => free("x", "l", { token: 1 }), reply: "Freed" },
    {
      title: "that ends a session with many locks",
      state: manyLocks,
      command: () => free("x", "l/0", { withinMs: 0, wholeSession: true, mayEnd: ["l*"] }),
      reply: "Freed"
    }
  ],
  Transact: [{
    title: "of many locks",
    state: readers(true),
    command: (size) => transact("x", namesOf(size).map((lock) => ({ lock })), takes(size)),
    reply: "Transacted"
  }],
  TransactBatch: [{
    title: "of many steps",
    state: readers(true),
    command: (size) => transactBatch("x", ...takes(size).map((change) => ({ expect: [], changes: [change] }))),
    reply: "BatchTransacted"
  }],
  KeyTxn: [{
    title: "that deletes a key and reads a long queue",
    state: etcdQueue,
    command: () => keyTxn("x", { success: [deleteKey("s0"), { ...range, limit: 1 }] }),
    reply: "KeyTxnDone"
  }],
  Tick: [
    { title: "that expires many locks", state: manyLocks, command: () => tick, entry: "expiry", reply: null },
    {
      title: "that expires nested waiters",
      state: fanOut,
      command: () => tick,
      entry: "expiry",
      reply: "SessionExpired"
    },
    {
      title: "with a revocation",
      state: fullSemaphore,
      command: () => tick,
      entry: "revocation",
      reply: "SessionExpired"
    }
  ]
}

type QueryCase<Tag> = readonly [title: string, state: State, query: (size: number) => Omit<QueryOf<Tag>, "_tag">]
type QueryOf<Tag> = Extract<LockQuery, { readonly _tag: Tag }>

const lock = name("l")
const one = SessionHash.make("one")
const search = { within: ["*"], contains: "", holder: "", after: null }

const queryCases: { readonly [Tag in LockQuery["_tag"]]: Array.NonEmptyReadonlyArray<QueryCase<Tag>> } = {
  Lock: [["many readers", readers(true), () => ({ lock })]],
  Locks: [["many locks", manyLocks, (limit) => ({ prefix: "l", limit, cursor: null })]],
  Sessions: [["many sessions", readers(true), (limit) => ({ limit, cursor: null })]],
  Check: [["many readers", readers(true), (size) => ({ lock, token: token(size) })]],
  Holders: [["many readers", readers(true), () => ({ lock })]],
  Claim: [["many readers", readersOfOneSession, (size) => ({ lock, session: one, owner: `o${size - 1}` })]],
  Session: [["many locks", manyLocks, () => ({ session: one })]],
  Search: [
    ["many locks", manyLocks, (limit) => ({ ...search, order: "name", limit })],
    ["a chain of waits", chain, (limit) => ({ ...search, order: "waited", limit })]
  ],
  Explain: [
    ["a full semaphore", fullSemaphore, () => ({ lock })],
    ["many waiting readers", waitingReaders, () => ({ lock })],
    ["nested semaphores", (size) => [...nestedSemaphores(size), asNewcomer({ permits: size })], () => ({ lock })],
    ["a chain of waits", chain, () => ({ lock: name("c1") })]
  ],
  History: [["many readers", readers(true), () => ({ lock })]],
  Keys: [["many locks", manyLocks, (size) => ({ locks: namesOf(size) })]],
  KeyRead: [["a long queue", etcdQueue, () => ({ txn: { compare: [], success: [range], failure: [] } })]],
  KeyEvents: [["a long queue", etcdQueue, () => ({ range: prefix("l"), from: 2 })]],
  TouchedKeys: [["a long queue", etcdQueue, () => ({ after: 2 })]]
}

/** A task holds its own lock and waits for `l`, whose holders wait for another semaphore. */
const nestedWait = (request: string, at: number, take: number) =>
  queue(request, `t${at}`, { permits: 6, take, holding: [{ name: `task/${at}`, token: 9 + at }] })

const tasks: State = (size) => [
  ...nestedSemaphores(6),
  ...each(size, (at) => [session(`t${at}`), acquire(`t${at}`, `t${at}`, { lock: `task/${at}` })])
]

const arrivals = (prefix: string, takeOf: (at: number, size: number) => number): State => (size) =>
  each(size, (at) => nestedWait(`${prefix}${at}`, at, takeOf(at, size)))

const afterArrivals: State = (size) => [...tasks(size), ...arrivals("w", () => 1)(size)]

const sequenceCases: ReadonlyArray<readonly [title: string, state: State, commands: State]> = [
  ["nested waiters that arrive", tasks, arrivals("w", () => 1)],
  ["nested waiters for different numbers of permits", tasks, arrivals("w", (at) => 1 + at % 2)],
  ["nested waiters behind one for all permits", tasks, arrivals("w", (at, size) => at === size / 2 ? 6 : 1)],
  ["nested waiters that a failover resends", afterArrivals, arrivals("again", () => 1)],
  ["nested waiters whose sessions end", afterArrivals, (size) => each(size, (at) => end(`t${at}`))],
  ["readers that release", readers(true), (size) => each(size, (at) => release(`r${at}`, `s${at}`, at + 1))]
]

const assertLinear = (state: State, operation: (table: LockTable, size: number) => () => unknown): void => {
  const [small, large] = [baseSize, 10 * baseSize].map((size) => {
    const table = makeLockTable()
    table.apply(0, state(size))
    return stepsOf(operation(table, size))
  })
  assert.isAbove(small!, 0)
  assert.isAtMost(large! / small!, growthMax, `${small} steps grew to ${large}`)
}

describe("At ten times the size, at most linear steps are taken by", () => {
  for (const [tag, cases] of Object.entries(commandCases)) {
    for (const { command, entry, reply, state, title } of cases) {
      it(`the command ${tag} ${title}`, () =>
        assertLinear(state, (table, size) => {
          const request = command(size)
          assert.strictEqual(request._tag, tag)
          const revoked = entry === "revocation" ? [{ account: "app", by: "ops", isNow: true }] : []
          return () => {
            const time = entry === "expiry" ? ttlMs + 1 : 1
            const settled = table.apply(time, [table.prepareForLog(request, false)], undefined, revoked)
            assert.isTrue(reply === null ? settled.length === 0 : settled.some((found) => found.reply._tag === reply))
          }
        }))
    }
  }

  for (const [title, state, commands] of sequenceCases) {
    it(`the commands of ${title}`, () =>
      assertLinear(state, (table, size) => () => {
        const replies = new Set(table.apply(1, commands(size)).map(({ reply }) => reply._tag))
        assert.isFalse(replies.has("Deadlock") || replies.has("ModeConflict"))
      }))
  }

  for (const [_tag, cases] of Object.entries(queryCases)) {
    for (const [title, state, fields] of cases) {
      it(`the query ${_tag} of ${title}`, () =>
        assertLinear(state, (table, size) => () => answer(table, { _tag, ...fields(size) } as LockQuery, 1)))
    }
  }
})
