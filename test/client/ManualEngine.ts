/**
 * A client engine that a test drives step by step, with the real lock table in place of a cluster. The test sees each
 * request, and decides whether and when it is applied, rejected, delivered or lost.
 */
import { Clock, Effect, Redacted, Scheduler } from "effect"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import type { Group, Operation, Outcome, Problem } from "../../src/api/rpc/StreamProtocol.ts"
import type { AcquireError } from "../../src/client/ClientErrors.ts"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequestParams.ts"
import { Acquisition } from "../../src/client/engine/Acquisition.ts"
import { Channel } from "../../src/client/engine/Channel.ts"
import type { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { Outbox } from "../../src/client/engine/Outbox.ts"
import { PendingCalls } from "../../src/client/engine/PendingCalls.ts"
import { SessionPool } from "../../src/client/engine/SessionPool.ts"
import { LockName, RequestId } from "../../src/lock/Identifiers.ts"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import type { RaftNode } from "../../src/node/RaftNode.ts"
import { outcomeOf } from "../../src/ports/rpc/Outcomes.ts"
import { Draining } from "../../src/server/locks/Drain.ts"
import { hashOf } from "../../src/server/locks/SessionIds.ts"
import { makePerform } from "../../src/server/locks/SessionOperations.ts"
import type { StreamResult } from "../../src/server/streams/ClientStream.ts"

/** An operation that the client has sent. */
export interface Sent {
  readonly group: Group
  readonly operation: Operation
}

type Propose = RaftNode["Service"]["propose"]

/** A lock table that applies commands immediately, on the test's clock. */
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

/** Applies a client's operations as a node would. */
const makeNode = (now: () => number, respond: (outcome: Outcome) => void) => {
  const { propose, table, tick } = makeTable(now)
  const perform = makePerform({ propose } as unknown as RaftNode["Service"], new Draining(), () => {})
  let sessions = 0
  const open = ({ id, ...options }: Extract<Operation, { readonly _tag: "OpenSession" }>) => {
    const session = SessionId.make(Redacted.make(String(sessions += 1).padEnd(22, "-")))
    propose(
      (request) => ({ ...options, request, session: hashOf(session, null) }),
      0,
      () => respond({ _tag: "SessionOpened", id, session })
    )
  }
  return {
    table,
    tick,
    perform: ({ group: { seqDone, session }, operation }: Sent): void => {
      switch (operation._tag) {
        case "Ping":
          return respond({ _tag: "Pong", id: operation.id })
        case "OpenSession":
          return open(operation)
        case "Look": {
          const { queueLength } = table.lock(LockName.make(operation.lock), now())
          return respond({ _tag: "Seen", id: operation.id, lock: { ...free, name: operation.lock, queueLength } })
        }
        case "Check":
        case "Free":
          throw new Error("this engine does not support Check or Free")
        default:
          perform(
            operation,
            { session: hashOf(session!, null), seqDone },
            (response) => respond(outcomeOf(operation, response as StreamResult))
          )
          return undefined
      }
    }
  }
}

/** The state of an acquire so far. */
export interface AcquireState {
  readonly acquisition: Acquisition
  lock: HeldLock | null
  error: AcquireError["_tag"] | null
}

const requestOf = (name: string, options: Partial<AcquireRequest>): AcquireRequest => ({
  name,
  ttlMillis: 15_000,
  waitMillis: Infinity,
  owner: null,
  params: {},
  ...options
})

const startAcquire = (calls: PendingCalls, sessions: SessionPool, request: AcquireRequest): AcquireState => {
  const attempt: { -readonly [Key in keyof AcquireState]: AcquireState[Key] } = {
    acquisition: undefined as never,
    lock: null,
    error: null
  }
  attempt.acquisition = new Acquisition(calls, sessions, request, {
    granted: (lock) => void (attempt.lock = lock),
    rejected: ({ _tag }) => void (attempt.error = _tag)
  })
  return attempt
}

/** A clock whose sleeps end only when the test wakes them, early or late. */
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

/** Wires the pending calls to their sessions, and records the reported rejections. */
const makeClient = (now: () => number, random: () => number) => {
  const { fork, wake } = makeSleepers()
  const warnings: Array<Problem> = []
  const calls: PendingCalls = new PendingCalls({
    ...noCallbacks,
    clock: { now, atLeast: now },
    random,
    outbox: new Outbox(new Scheduler.MixedScheduler().makeDispatcher()),
    onOverloaded: (problem) => sessions.window.rejected(problem),
    onSurplusSession: (session) => sessions.endSurplus(session),
    onRepeatedRejection: (problem) => warnings.push(problem)
  })
  const sessions = new SessionPool({ calls, label: "", fork, keepProcessAlive: () => () => {} })
  sessions.window.connected(false)
  calls.connected(new Channel(false))
  return { calls, sessions, wake, warnings }
}

const noCallbacks = { onBusy() {}, onRenewNow() {}, onKeyRejected() {} }

/** The ways to advance time. The cluster's clock, `now`, stops during an outage, while the client's keeps running. */
const makeTimeControls = (
  time: { now: number; outageMillis: number },
  { calls, wake }: ReturnType<typeof makeClient>,
  tickNode: () => void,
  settle: () => void
) => ({
  /** Advances time without exchanging any messages. */
  pass: (millis: number) => {
    time.now += millis
    tickNode()
  },
  /** Advances time while the client and the cluster run normally. */
  live: (millis: number) => {
    for (const end = time.now + millis; time.now < end;) {
      time.now += 50
      tickNode()
      calls.tick()
      settle()
    }
  },
  /** Advances time while the cluster is down, and then reconnects. */
  outage: (millis: number) => {
    calls.disconnected()
    for (const end = time.outageMillis + millis; time.outageMillis < end;) {
      time.outageMillis += 1_000
      wake()
      calls.tick()
    }
    calls.connected(new Channel(false))
  },
  /** Fires all pending timers. */
  wake
})

const drainOutbox = (calls: PendingCalls): ReadonlyArray<Sent> => {
  const batches = calls.takeBatches()
  return batches.flat().flatMap((group) => group.operations.map((operation) => ({ group, operation })))
}

export const makeManualEngine = (random = () => 0.5) => {
  const time = { now: 0, outageMillis: 0 }
  const client = makeClient(() => time.now + time.outageMillis, random)
  const { calls, sessions, warnings } = client
  const responses: Array<Outcome> = []
  const node = makeNode(() => time.now, (outcome) => responses.push(outcome))
  const take = () => drainOutbox(calls)
  const deliver = () => calls.receive(responses.splice(0))
  /** Applies all requests and delivers all responses, until none are left. */
  const settle = () => {
    for (let sent = take(); sent.length > 0 || responses.length > 0; sent = take()) {
      sent.forEach(node.perform)
      deliver()
    }
  }
  return {
    calls,
    warnings,
    /** Starts an acquire, which by default waits forever. */
    acquire: (name: string, options: Partial<AcquireRequest> = {}) =>
      startAcquire(calls, sessions, requestOf(name, options)),
    close: (done = () => {}) => {
      sessions.close()
      if (!sessions.cleanup.wait(done)) done()
    },
    /** Removes and returns the requests that the client is ready to send, in order. */
    take,
    /** Switches to a new connection. Responses can still arrive on the old one. */
    reconnect: (isPooled = false) => calls.connected(new Channel(isPooled)),
    /** Applies a request in the cluster without delivering its response. */
    perform: node.perform,
    deliver,
    /** Drops all undelivered responses. */
    dropResponses: () => void (responses.length = 0),
    /** Rejects a request without applying it. */
    reject: ({ operation: { id } }: Sent, problem: Problem) => calls.receive([{ _tag: "Failed", id, problem }]),
    settle,
    ...makeTimeControls(time, client, node.tick, settle),
    /** The tokens of a lock's holders. */
    holders: (name: string) => node.table.lock(LockName.make(name), time.now).holders.map(({ token }) => Number(token)),
    queueLength: (name: string) => node.table.lock(LockName.make(name), time.now).queueLength
  }
}
