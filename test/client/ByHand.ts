/**
 * The engine of a client, driven by hand, with the real lock table instead of a cluster. A test sees what is sent,
 * and decides whether and when it is carried out, refused, answered or lost.
 */
import { Clock, Effect, Queue, Redacted } from "effect"
import { SessionId } from "../../src/api/Fields.ts"
import type { Group, Operation, Outcome, Problem } from "../../src/api/rpc/Conversation.ts"
import type { AcquireError } from "../../src/client/ClientErrors.ts"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequest.ts"
import { Acquisition } from "../../src/client/engine/Acquisition.ts"
import type { Call } from "../../src/client/engine/Call.ts"
import { Dispatcher } from "../../src/client/engine/Dispatcher.ts"
import type { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { SessionPool } from "../../src/client/engine/SessionPool.ts"
import { LockName, RequestId } from "../../src/lock/Identifiers.ts"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import type { RaftNode } from "../../src/node/RaftNode.ts"
import { Draining } from "../../src/server/cluster/Draining.ts"
import { makePerform } from "../../src/server/cluster/Performing.ts"
import { hashOf } from "../../src/server/cluster/SessionIds.ts"
import { outcomeOf } from "../../src/server/rpc/ClientStream.ts"

/** One operation that has left the client. */
export interface Sent {
  readonly group: Group
  readonly operation: Operation
}

type Propose = RaftNode["Service"]["propose"]

/** Decides at once, by the time that a test lets pass. */
const makeTable = (now: () => number) => {
  const table = makeLockTable()
  const waiting = new Map<string, Parameters<Propose>[2]>()
  let requests = 0
  const apply = (commands: Parameters<typeof table.apply>[1]): void => {
    for (const { reply, request } of table.apply(now(), commands)) {
      const settle = waiting.get(request)
      waiting.delete(request)
      settle?.({ reply })
    }
  }
  const propose: Propose = (commandOf, _, settle) => {
    const command = commandOf(RequestId.make(`test/${requests += 1}`))
    waiting.set(command.request, settle)
    apply([command])
    return () => waiting.delete(command.request)
  }
  return { table, propose, tick: () => apply([]) }
}

const free = { mode: null, permits: 1, holders: [], lockDelayLeftMs: 0, lastToken: null }

/** Carries out the operations of a client as a node does. */
const makeNode = (now: () => number, tell: (outcome: Outcome) => void) => {
  const { propose, table, tick } = makeTable(now)
  const perform = makePerform({ propose } as unknown as RaftNode["Service"], new Draining(), () => {})
  let sessions = 0
  const open = (id: number, ttlMillis: number) => {
    const session = SessionId.make(Redacted.make(String(sessions += 1).padEnd(22, "-")))
    propose(
      (request) => ({ _tag: "OpenSession", request, session: hashOf(session, null), ttlMs: ttlMillis, label: "" }),
      0,
      () => tell({ _tag: "SessionOpened", id, session })
    )
  }
  return {
    table,
    tick,
    perform: ({ group: { seqDone, session }, operation }: Sent): void => {
      switch (operation._tag) {
        case "Ping":
          return tell({ _tag: "Pong", id: operation.id })
        case "OpenSession":
          return open(operation.id, operation.ttlMs)
        case "Look": {
          const { queueLength } = table.lock(LockName.make(operation.lock), now())
          return tell({ _tag: "Seen", id: operation.id, lock: { ...free, name: operation.lock, queueLength } })
        }
        case "Check":
        case "Free":
          throw new Error("nobody asks here")
        default:
          perform(
            operation,
            { session: hashOf(session!, null), seqDone },
            (answer) => tell(outcomeOf(operation, answer))
          )
          return undefined
      }
    }
  }
}

/** What became of an acquire so far. */
export interface Asked {
  readonly acquisition: Acquisition
  lock: HeldLock | null
  refusal: AcquireError["_tag"] | null
}

const requestOf = (name: string, options: Partial<AcquireRequest>): AcquireRequest => ({
  name,
  ttlMillis: 15_000,
  waitMillis: Infinity,
  owner: null,
  params: {},
  ...options
})

const ask = (dispatcher: Dispatcher, sessions: SessionPool, request: AcquireRequest): Asked => {
  const asked: { -readonly [Key in keyof Asked]: Asked[Key] } = {
    acquisition: undefined as never,
    lock: null,
    refusal: null
  }
  asked.acquisition = new Acquisition(dispatcher, sessions, request, {
    granted: (lock) => void (asked.lock = lock),
    rejected: ({ _tag }) => void (asked.refusal = _tag)
  })
  return asked
}

/** What sleeps in the client sleeps until the test wakes it, be it early or late by the clock. */
const makeSleepers = () => {
  const wakers: Array<() => void> = []
  const sleep = Effect.callback<void>((resume) => void wakers.push(() => resume(Effect.void)))
  const clock = { ...Effect.runSync(Clock.Clock), sleep: () => sleep } as Clock.Clock
  return {
    fork: (effect: Effect.Effect<void>) => {
      const fiber = Effect.runFork(Effect.provideService(effect, Clock.Clock, clock))
      return () => fiber.interruptUnsafe()
    },
    wake: () => wakers.splice(0).forEach((wake) => wake())
  }
}

/** Ignores all requests to look for a leader or to send. */
const deaf = { onBusy() {}, onNoLeader() {}, onLeader() {}, onRenewNow() {}, onKeyRejected() {} }

export const makeByHand = () => {
  let now = 0
  const outbox = Effect.runSync(Queue.unbounded<Call>())
  const clock = { now: () => now, atLeast: () => now }
  const sleepers = makeSleepers()
  const dispatcher = new Dispatcher({ ...deaf, clock, random: () => 0.5, outbox })
  const sessions = new SessionPool({ dispatcher, label: "", fork: sleepers.fork })
  const told: Array<Outcome> = []
  const node = makeNode(() => now, (outcome) => told.push(outcome))
  const take = (): ReadonlyArray<Sent> => {
    if (Queue.sizeUnsafe(outbox) === 0) return []
    const batches = dispatcher.toBatches(Effect.runSync(Queue.takeAll(outbox)))
    return batches.flat().flatMap((group) => group.operations.map((operation) => ({ group, operation })))
  }
  const hear = () => dispatcher.receive(told.splice(0))
  /** Everything is done and heard, and all that follows from it. */
  const settle = () => {
    for (let sent = take(); sent.length > 0 || told.length > 0; sent = take()) {
      sent.forEach(node.perform)
      hear()
    }
  }
  dispatcher.connected()
  return {
    dispatcher,
    /** Begins an acquire, which waits for ever unless it is said otherwise. */
    acquire: (name: string, options: Partial<AcquireRequest> = {}) =>
      ask(dispatcher, sessions, requestOf(name, options)),
    close: (done = () => {}) => {
      sessions.close()
      if (!sessions.cleanup.wait(done)) done()
    },
    /** What the client sends now, in its order. */
    take,
    /** The cluster carries out what was sent. The client has no answer yet. */
    perform: node.perform,
    hear,
    /** What was done and not heard is never heard. */
    lose: () => void (told.length = 0),
    /** The node answers that it was not done. */
    refuse: ({ operation: { id } }: Sent, problem: Problem) => dispatcher.receive([{ _tag: "Failed", id, problem }]),
    settle,
    /** Time passes, and nothing is sent or heard meanwhile. */
    pass: (millis: number) => {
      now += millis
      node.tick()
    },
    /** Time passes while the client and the cluster work. */
    live: (millis: number) => {
      for (const end = now + millis; now < end;) {
        now += 50
        node.tick()
        dispatcher.tick()
        settle()
      }
    },
    /** Timers fire. */
    wake: sleepers.wake,
    /** Who holds a lock, by token. */
    holders: (name: string) => node.table.lock(LockName.make(name), now).holders.map(({ token }) => Number(token)),
    queueLength: (name: string) => node.table.lock(LockName.make(name), now).queueLength
  }
}
