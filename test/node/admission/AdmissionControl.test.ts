/** Tests the admission queue behind a window of one request. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import {
  AdmissionControl,
  queueMillisMax,
  requestsPerFlowMin,
  resendingQueueMillisMax,
  sweepMillis,
  waitQueueMillisMin
} from "../../../src/node/admission/AdmissionControl.ts"
import { requestBytes } from "../../../src/node/admission/Backlog.ts"
import { backlogMemoryMillis, Flow } from "../../../src/node/admission/Flow.ts"
import { shares } from "../../../src/node/admission/Priority.ts"
import { lateRenewalMillis } from "../../../src/node/admission/SessionRejection.ts"
import { reserveShare } from "../../../src/node/admission/Window.ts"
import type { Command, Query } from "../../../src/node/Command.ts"
import { makePending, type Outcome, type Pending, waitMillisOf } from "../../../src/node/requests/PendingRequests.ts"
import { monotonicMillis } from "../../../src/time/Timer.ts"
import { acquire, acquireImplicit, end, name, open, queue, release, renew } from "../../lock/support/commands.ts"

const leaderWaitMillis = 3_000

/**
 * The window starts full. The session `resumed` has a claim, `renewed` is being renewed through another node, and every
 * session has acknowledged `seq` 1.
 */
const setUp = Effect.fnUntraced(function*(requestsMax = 100_000, reserve = 0) {
  const clock = yield* Clock.Clock
  const now = () => monotonicMillis(clock)
  const leaderTracker = { leaderlessSince: null as number | null }
  const unread = new Map<object, number>()
  const control = new AdmissionControl({
    busyMillis: () => 0,
    health: { leaderLagMillis: 0 },
    leaderTracker,
    leaderWaitMillis,
    lockStore: {
      hasClaim: (_, session) => session === "resumed",
      isAcknowledged: (_, seq) => seq <= 1,
      sessionDeadline: (session) => session === "renewed" ? now() : 0
    },
    now,
    queueBytesMax: requestsMax * requestBytes,
    replicatedTime: () => 0,
    size: { initial: 1, max: 1, reserve },
    unread
  })
  const inProgress: Array<Pending> = []
  const outcomes: Record<string, string> = {}
  const start = (pending: Pending) => {
    control.started(pending)
    inProgress.push(pending)
  }
  const defaultFlow = new Flow()
  const offer = (sent: Command | Query, flow = defaultFlow, mayProceed = () => true) => {
    const [request, operation] = "request" in sent
      ? [sent.request, { command: sent }]
      : [sent._tag, { query: sent as Query }]
    const settle = (outcome: Outcome) => outcomes[request] = "failure" in outcome ? outcome.failure : outcome.reply._tag
    const pending = makePending(
      { request, operation, origin: null, deadlineMillis: 0, settle, trace: undefined },
      now()
    )
    if (control.offer(pending, { flow, mayProceed })) start(pending)
    return pending
  }
  /** Completes one request at a time, and returns the names of those that are admitted. */
  const drain = Effect.fnUntraced(function*(countMax = Infinity) {
    const admitted: Array<string> = []
    do {
      for (const pending of inProgress.splice(0)) control.finished(pending, true)
      yield* Effect.replicateEffect(Effect.yieldNow, 4)
      admitted.push(...inProgress.map(({ request }) => request))
    } while (inProgress.length > 0 && admitted.length < countMax)
    return admitted
  })
  yield* Effect.forkScoped(control.run(start), { startImmediately: true })
  offer(renew("first"))
  return { control, drain, inProgress, leaderTracker, offer, unread, outcomes }
})

const read: Query = { _tag: "Lock", lock: name("l") }
const other = (_tag: Command["_tag"], request: string, fields: object) => ({ _tag, request, ...fields }) as Command
const abandon = (request: string) => other("Abandon", request, { session: "s", lock: "l" })
const etcd = (request: string, _tag: string) =>
  other("KeyTxn", request, { txn: { success: [{ _tag, range: { start: "l/1" } }], failure: [] } })
const redis = (...tags: ReadonlyArray<string>) =>
  other("TransactBatch", "r", { steps: tags.map((_tag) => ({ changes: [{ _tag }] })) })

const oneOfEach = (at = 0) => [
  read,
  open(`o${at}`, 1_000, "open"),
  acquire("acquire", `a${at}`),
  release("release", `r${at}`, 1),
  queue("resumption", "resumed", { lock: `l${at}` }),
  renew("s", "renewal")
]

/** Opens share the default flow with the reads, because the open of an idle flow has a higher priority. */
const flowOf = ({ _tag }: Command | Query) => _tag === "Lock" || _tag === "OpenSession" ? undefined : new Flow()

describe("The order of admission", () => {
  it.effect("requests that keep or free a lock precede acquires, reads and opens", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const sent of oneOfEach()) offer(sent, flowOf(sent))
      assert.deepStrictEqual(yield* drain(), ["renewal", "resumption", "release", "acquire", "Lock", "open"])
    }))

  it.effect("every priority gets its share while all have a backlog", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (let at = 0; at < 100; at++) for (const sent of oneOfEach(at)) offer(sent, flowOf(sent))
      const admitted = yield* drain(2 * Object.values(shares).reduce((sum, share) => sum + share, 0))
      const counts = Object.values(Arr.groupBy(admitted, String)).map(({ length }) => length / 2)
      assert.deepStrictEqual(counts, Object.values(shares))
    }))

  it.effect("a single request precedes the flows with a backlog, even within a quantum", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const session of ["a", "b", "c"]) {
        const flow = new Flow()
        for (let at = 0; at < 3; at++) offer(acquire(session + at, session, { lock: `l${at}` }), flow)
      }
      const admitted = yield* drain(6)
      offer(acquire("single", "d"), new Flow())
      admitted.push(...yield* drain())
      assert.deepStrictEqual(admitted, ["a0", "a1", "b0", "a2", "c0", "b1", "single", "b2", "c1", "c2"])
    }))

  it.effect("the single request of a quiet flow precedes that of a flow with a recent backlog", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const session of ["a", "b"]) offer(acquire(session, session))
      yield* drain(2)
      offer(acquire("recent", "c"))
      offer(acquire("quiet", "d"), new Flow())
      assert.deepStrictEqual(yield* drain(), ["quiet", "recent"])
    }))

  it.effect("the open of an idle flow does not wait for the share of opens", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (let at = 0; at < 2 * shares.acquire; at++) offer(acquire("backlog", `s${at}`))
      offer(open("t", 1_000, "open"), new Flow())
      assert.strictEqual((yield* drain()).indexOf("open"), 2)
    }))

  it.effect("queries and changes of accounts bypass a full window", () =>
    Effect.gen(function*() {
      const { inProgress, offer } = yield* setUp()
      for (const sent of [read, { _tag: "AccessChanges" } as const, other("MakeKey", "key", {})]) offer(sent)
      assert.deepStrictEqual(inProgress.slice(1).map(({ request }) => request), ["AccessChanges", "key"])
    }))

  it.effect.each(
    [
      ["a withdrawal", acquire("earlier", "s"), abandon("later")],
      ["a release", acquire("earlier", "s"), release("later", "s", 0)],
      ["the deletion of an etcd key", etcd("earlier", "Put"), etcd("later", "Delete")]
    ] as const
  )("%s on another connection does not overtake its acquire", ([, earlier, later]) =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      offer(acquire("unrelated", "t"))
      offer(earlier)
      offer(later, new Flow())
      assert.deepStrictEqual(yield* drain(), ["earlier", "later", "unrelated"])
    }))

  it.effect.each(
    [
      ["a release on another connection", release("earlier", "s", 1), new Flow()],
      ["the end of its session", end("s", "earlier"), undefined]
    ] as const
  )("an acquire does not overtake %s that is behind a backlog", ([, earlier, flow]) =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (let at = 0; at < 3 * shares.release; at++) offer(end(`t${at}`, "unrelated"))
      offer(earlier)
      offer(acquire("later", "s"), flow)
      assert.deepStrictEqual((yield* drain()).filter((request) => request !== "unrelated"), ["earlier", "later"])
    }))

  it.effect("a release overtakes the acquires of other owners, but not that of its own", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const owner of ["a", "b", "c"]) offer(queue(owner, "s", { owner }))
      offer(release("release", "s", 1, { owner: "b" }))
      assert.deepStrictEqual(yield* drain(), ["b", "release", "a", "c"])
    }))

  it.effect("a resent acquire takes the place of its queued attempt, which is rejected", () =>
    Effect.gen(function*() {
      const { drain, offer, outcomes } = yield* setUp()
      const flow = new Flow({ resends: true })
      const sent = [queue("old", "s"), queue("unrelated", "t"), queue("new", "s"), queue("owner", "s", { owner: "o" })]
      for (const command of sent) offer(command, flow)
      assert.include(flow, { queued: 3, queuedAcquires: 3 })
      assert.deepStrictEqual([yield* drain(), outcomes], [["new", "unrelated", "owner"], { old: "overloaded" }])
      assert.include(flow, { queued: 0, queuedAcquires: 0 })
    }))

  it.effect.each([[99, ["a", "b", "c"]], [100, ["a", "c", "b"]]] as const)(
    "opens that have waited %d ms are admitted in the order %j",
    ([millis, expected]) =>
      Effect.gen(function*() {
        const { drain, offer } = yield* setUp()
        for (const session of ["a", "b", "c"]) offer(open(session, 1_000, session))
        yield* TestClock.adjust(millis)
        assert.deepStrictEqual(yield* drain(), [...expected])
      })
  )
})

describe("A request whose caller has left", () => {
  const cases = [
    ["an acquire", "gone", false, acquire("r", "s")],
    ["an acquire", "detached", true, acquire("r", "s")],
    ["an open", "detached", false, open("s", 1_000, "r")],
    ["a resumed wait", "gone", true, queue("r", "resumed")],
    ["a release", "gone", true, release("r", "s", 1)],
    ["a release without a token", "gone", false, release("r", "s", 0)],
    ["the deletion of an etcd key", "detached", false, etcd("r", "Delete")],
    ["a renewal", "gone", true, renew("s", "r")],
    ["a new TTL without a seq", "detached", false, renew("s", "r", 1_000)],
    ["a new TTL of a Redis key", "detached", false, redis("Update")],
    ["the end of a session", "gone", true, end("s", "r")],
    ["a Redis acquire", "detached", false, redis("Take")],
    ["a Redis pipeline with a release", "gone", true, redis("Take", "Release")]
  ] as const

  it.effect.each(cases)("%s whose caller is %s proceeds: %s", ([, state, proceeds, command]) =>
    Effect.gen(function*() {
      const { control, drain, offer } = yield* setUp()
      assert.strictEqual(control.cancel(offer(command), state === "detached"), !proceeds)
      assert.deepStrictEqual(yield* drain(), proceeds ? ["r"] : [])
    }))

  it.effect.each(cases)(
    "%s whose connection is %s proceeds: %s",
    ([, state, proceeds, command]) =>
      Effect.gen(function*() {
        const { drain, offer, outcomes } = yield* setUp()
        const flow = new Flow()
        offer(command, flow)
        flow.close(state)
        assert.deepStrictEqual<unknown>([yield* drain(), outcomes], proceeds ? [["r"], {}] : [[], { r: "overloaded" }])
      })
  )

  it.effect("a late renewal on a stream is not committed if its session has been renewed meanwhile", () =>
    Effect.gen(function*() {
      const { drain, offer, outcomes } = yield* setUp()
      for (const session of ["renewed", "s"]) offer(renew(session, session), new Flow({ resends: true }))
      offer(renew("renewed", "http"))
      yield* TestClock.adjust(lateRenewalMillis.flow)
      assert.deepStrictEqual([yield* drain(), outcomes], [["s", "http"], { renewed: "overloaded" }])
    }))

  it.effect("an acquire that its client has acknowledged, or that its sender vetoes, is not started", () =>
    Effect.gen(function*() {
      const { drain, offer, outcomes } = yield* setUp()
      offer(acquire("stale", "s", { seq: 1 }))
      offer(acquire("vetoed", "s", { seq: 2 }), undefined, () => false)
      offer(acquire("new", "s", { seq: 3 }))
      assert.deepStrictEqual([yield* drain(), outcomes], [["new"], { stale: "RequestStale" }])
    }))
})

describe("A quiet flow behind the backlogs of other flows", () => {
  it.effect.each([
    { after: "a renewal", earlier: [renew("t")] },
    { after: "the end of a session", earlier: [end("u")] },
    { after: "three session ends", earlier: [end("u"), end("v"), end("w")] }
  ])("its acquire after $after does not wait for a cycle", ({ earlier }) =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const [name, flow] of Arr.makeBy(20, () => new Flow()).entries()) {
        for (let at = 0; at < 50; at++) offer(acquire(`a${name}/${at}`, `s${name}/${at}`), flow)
        for (let at = 0; at < 50; at++) offer(end(`e${name}/${at}`), flow)
      }
      yield* drain(200)
      const own = [...earlier, acquire("single", "t")].map((command) => offer(command).request)
      assert.deepStrictEqual((yield* drain(40)).filter((request) => own.includes(request)), own)
    }))

  it.effect("its acquire does not wait for acquires that follow long backlogs of releases", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const [name, flow] of Arr.makeBy(20, () => new Flow()).entries()) {
        for (let at = 0; at < 50; at++) offer(end(`e${name}/${at}`), flow)
        offer(acquire(`a${name}`, `s${name}`), flow)
      }
      offer(acquire("single", "t"))
      assert.include(yield* drain(40), "single")
    }))
})

describe("The reserve of the window", () => {
  it.effect.each([acquire("a", "s"), open("s", 1_000, "o")])(
    "a quiet flow's $_tag starts in a full window, until the reserve is used up",
    (sent) =>
      Effect.gen(function*() {
        const { inProgress, offer } = yield* setUp(undefined, 2)
        const offered = Arr.makeBy(3, () => offer(sent, new Flow()))
        assert.deepStrictEqual(offered.map((pending) => inProgress.includes(pending)), [true, true, false])
      })
  )

  it.effect.each(
    [
      ["a release of its lock on another connection", false, release("r", "s", 1), false],
      ["the end of a session on its connection", false, end("t"), true],
      ["a renewal on its connection", true, renew("s"), true],
      ["an unrelated release", true, release("r", "t", 1), false]
    ] as const
  )("an acquire overtakes %s: %s", ([, overtakes, earlier, isSameFlow]) =>
    Effect.gen(function*() {
      const { inProgress, offer } = yield* setUp(undefined, 1)
      offer(earlier, isSameFlow ? undefined : new Flow())
      assert.strictEqual(inProgress.includes(offer(acquire("a", "s"))), overtakes)
    }))

  it.effect.each([[backlogMemoryMillis - 1, false], [backlogMemoryMillis, true]] as const)(
    "%d ms after its backlog, a flow may use the reserve: %s",
    ([millis, starts]) =>
      Effect.gen(function*() {
        const { drain, inProgress, offer } = yield* setUp(undefined, 1)
        for (let at = 0; at < 1 / reserveShare; at++) offer(acquire(`a${at}`, `s${at}`))
        yield* drain()
        yield* TestClock.adjust(millis)
        offer(renew("s"))
        assert.strictEqual(inProgress.includes(offer(acquire("a", "s"))), starts)
      })
  )

  it.effect("the burst of a quiet flow leaves the reserve to other flows", () =>
    Effect.gen(function*() {
      const { control, inProgress, offer } = yield* setUp(undefined, 4)
      for (let at = 0; at < 10; at++) offer(acquire(`a${at}`, `s${at}`))
      assert.strictEqual(control.readings.queued, 9)
      assert.include(inProgress, offer(acquire("b", "t"), new Flow()))
    }))

  it.effect("a flow may use the reserve again after a request has finished", () =>
    Effect.gen(function*() {
      const { control, inProgress, offer } = yield* setUp(undefined, 4)
      control.finished(offer(acquire("a", "s")), true)
      assert.isTrue(control.isFull())
      assert.include(inProgress, offer(acquire("b", "s")))
    }))

  it.effect("only a short Redis pipeline uses the reserve, and the next command does not overtake a long one", () =>
    Effect.gen(function*() {
      const { control, inProgress, offer } = yield* setUp(undefined, 32)
      assert.include(inProgress, offer(redis("Take", "Take"), new Flow()))
      offer(redis("Take", "Take", "Take", "Take", "Take"))
      offer(redis("Take"))
      assert.strictEqual(control.readings.queued, 2)
    }))

  it.effect("a short Redis pipeline that exceeds the remaining reserve is queued", () =>
    Effect.gen(function*() {
      const { control, offer } = yield* setUp(undefined, 1)
      offer(redis("Take", "Take"))
      assert.strictEqual(control.readings.queued, 1)
    }))

  it.effect("if quiet flows keep arriving, only their share overtakes the queue", () =>
    Effect.gen(function*() {
      const { drain, inProgress, offer } = yield* setUp(undefined, 1)
      for (let at = 0; at < 100; at++) offer(renew("s"))
      let overtaking = 0
      for (let at = 0; at < 70; at++) {
        if (inProgress.includes(offer(acquire(`a${at}`, `s${at}`), new Flow()))) overtaking += 1
        yield* drain(1)
      }
      assert.strictEqual(overtaking / (overtaking + 70), reserveShare)
    }))
})

describe("The limits of the queue", () => {
  it.effect.each(
    [
      ["a wait", 20_000, 20_000, true],
      ["a short wait", waitQueueMillisMin, 1, true],
      ["a request on a stream", resendingQueueMillisMax, 0, true],
      ["any other request", queueMillisMax, 0, false]
    ] as const
  )("%s is rejected after %d ms, and a release stays", ([, millis, waitMs, resends]) =>
    Effect.gen(function*() {
      const { control, drain, offer } = yield* setUp()
      const flow = new Flow({ resends })
      for (let at = 0; at < 1_500; at++) offer(acquire(`a${at}`, `s${at}`, { waitMs }), flow)
      offer(release("release", "t", 1), flow)
      yield* TestClock.adjust(millis - 1)
      assert.include(control.readings, { queued: 1_501, delayMillis: millis - 1, rejected: 0 })
      yield* TestClock.adjust(sweepMillis)
      assert.deepStrictEqual(yield* drain(), ["release"])
      assert.deepStrictEqual([control.readings.rejected, flow.rejected], [1_500, 1_500])
    }))

  it.effect("the readings include the requests that a port has not read yet", () =>
    Effect.gen(function*() {
      const { control, offer, unread } = yield* setUp()
      unread.set({}, 0)
      yield* TestClock.adjust(300)
      offer(acquire("a", "s"))
      assert.include(control.readings, { queued: 2, delayMillis: 300 })
    }))

  it.effect("the time in the queue shortens a wait, but never to zero", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      const all = [1_000, 100, 0].map((waitMs) => offer(acquire("a", `s${waitMs}`, { waitMs })))
      yield* TestClock.adjust(300)
      yield* drain()
      assert.deepStrictEqual(all.map(({ operation }) => waitMillisOf(operation)), [700, 1, 0])
    }))

  it.effect("without a leader, a queued request fails with no-leader instead of overloaded", () =>
    Effect.gen(function*() {
      const { leaderTracker, offer, outcomes } = yield* setUp()
      leaderTracker.leaderlessSince = 0
      offer(acquire("a", "s", { waitMs: 1 }))
      yield* TestClock.adjust(leaderWaitMillis - 1)
      assert.deepStrictEqual(outcomes, {})
      yield* TestClock.adjust(sweepMillis)
      assert.deepStrictEqual(outcomes, { a: "no-leader" })
    }))

  it.effect("a full queue rejects the flow that filled it, but accepts its releases and other flows", () =>
    Effect.gen(function*() {
      const { offer } = yield* setUp(100)
      const fill = (command: Command, flow: Flow) => {
        for (let at = 0; at < 500; at++) offer(command, flow)
        return flow.queued
      }
      const flow = new Flow()
      assert.deepStrictEqual(
        [fill(acquire("a", "s"), flow), fill(release("r", "s", 1), flow), fill(acquire("a", "t"), new Flow())],
        [100, 200, requestsPerFlowMin]
      )
    }))

  it.effect.each(
    [
      [1, 0, lateRenewalMillis.flow - 1, []],
      [1, 0, lateRenewalMillis.flow, ["own", "implicit"]],
      [1, 0, lateRenewalMillis.mixed, ["own", "implicit"]],
      [0, 0, lateRenewalMillis.node - 1, []],
      [0, 0, lateRenewalMillis.node, ["own", "implicit", "other"]],
      [0, 1, lateRenewalMillis.mixed - 1, []],
      [0, 1, lateRenewalMillis.mixed, ["own", "implicit", "other"]]
    ] as const
  )(
    "a renewal behind %d requests of its flow and %d of another, queued for %d ms, stops the sessions %j as long",
    ([own, others, millis, rejected]) =>
      Effect.gen(function*() {
        const { drain, offer, outcomes } = yield* setUp()
        const flow = new Flow()
        if (own > 0) offer(end("t"), flow)
        if (others > 0) offer(end("u"))
        offer(renew("s"), flow)
        yield* TestClock.adjust(millis)
        yield* drain()
        yield* TestClock.adjust(millis - 1)
        for (const sent of [open("a", 1_000, "own"), acquireImplicit("implicit", "b"), acquire("existing", "s")]) {
          offer(sent, flow)
        }
        offer(open("c", 1_000, "other"), new Flow())
        yield* TestClock.adjust(1)
        offer(open("d", 1_000, "later"), flow)
        yield* drain()
        yield* TestClock.adjust(sweepMillis)
        assert.deepStrictEqual([Object.keys(outcomes), flow.rejectedSessions], [[...rejected], 0])
      })
  )
})
