/** Tests the admission queue behind a window of one request. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import {
  AdmissionControl,
  queueMillisMax,
  requestsPerFlowMin,
  resendingQueueMillisMax,
  sweepMillis
} from "../../../src/node/admission/AdmissionControl.ts"
import { requestBytes } from "../../../src/node/admission/Backlog.ts"
import { backlogMemoryMillis, Flow } from "../../../src/node/admission/Flow.ts"
import { shares } from "../../../src/node/admission/Priority.ts"
import { defaultSessionRates, sampleMillis, samplesKept } from "../../../src/node/admission/SessionRejection.ts"
import { roundMillis, targetMillis } from "../../../src/node/admission/WindowEstimator.ts"
import type { Command, Query } from "../../../src/node/Command.ts"
import { makePending, type Outcome, type Pending, waitMillisOf } from "../../../src/node/requests/PendingRequests.ts"
import { monotonicMillis } from "../../../src/time/Timer.ts"
import { acquire, acquireImplicit, end, name, open, queue, release, renew } from "../../lock/support/commands.ts"

const leaderWaitMillis = 3_000

/**
 * The window starts full. The session `resumed` has a claim, `renewed` is being renewed through another node, and every
 * session has acknowledged `seq` 1.
 */
const setUp = Effect.fnUntraced(function*(
  requestsMax = 100_000,
  { isBusy = false, isCpuSaturated = false, size = { min: 1, initial: 1, max: 1 } } = {}
) {
  const clock = yield* Clock.Clock
  const now = () => monotonicMillis(clock)
  const leaderTracker = { changedAt: -Infinity, leaderlessSince: null as number | null }
  const unread = new Map<object, number>()
  const control = new AdmissionControl({
    busyMillis: isBusy ? now : () => 0,
    health: { isCpuSaturated, remoteClients: 0 },
    leaderTracker,
    leaderWaitMillis,
    lockStore: {
      table: () => ({
        hasClaim: (_, session) => session === "resumed",
        isAcknowledged: (_, seq) => seq <= 1,
        sessionDeadline: (session) => session === "renewed" ? now() : 0,
        totals: () => ({ sessions: 0, locks: 0, held: 0, waiting: 0 })
      })
    },
    now,
    queueBytesMax: requestsMax * requestBytes,
    sessionRates: defaultSessionRates,
    size,
    unread
  })
  const inProgress: Array<Pending> = []
  const outcomes: Record<string, string> = {}
  const start = (pending: Pending) => {
    control.started(pending)
    inProgress.push(pending)
  }
  const defaultFlow = busyFlow()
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
  offer(release("first", "first", 1))
  return { control, drain, inProgress, leaderTracker, now, offer, unread, outcomes }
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

/** A flow that has just had a backlog, and so is not quiet. */
const busyFlow = (options?: { resends: boolean }) => Object.assign(new Flow(options), { backloggedAtMillis: 0 })

describe("The order of admission", () => {
  it.effect("requests that keep or free a lock precede acquires, reads and opens", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const sent of oneOfEach()) offer(sent, busyFlow())
      assert.deepStrictEqual(yield* drain(), ["renewal", "resumption", "release", "acquire", "Lock", "open"])
    }))

  it.effect("every priority gets its share while all have a backlog", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (let at = 0; at < 300; at++) {
        for (const sent of oneOfEach(at)) offer(sent, busyFlow())
        offer(acquire("quiet", `q${at}`), new Flow())
      }
      const admitted = yield* drain(2 * Object.values(shares).reduce((sum, share) => sum + share, 0))
      const counts = Object.values(Arr.groupBy(admitted, String)).map(({ length }) => length / 2)
      assert.deepStrictEqual(counts, Object.values(shares))
    }))

  it.effect.each([0, requestsPerFlowMin])(
    "a quiet acquire precedes later ones of its flow, after %d renewals",
    (count) =>
      Effect.gen(function*() {
        const { drain, offer } = yield* setUp()
        for (let at = 0; at < 3 * shares.quiet; at++) offer(acquire("unrelated", `t${at}`), new Flow())
        const flow = new Flow()
        offer(acquire("a", "a"), flow)
        for (let at = 0; at < count; at++) offer(renew(`r${at}`, "unrelated"), flow)
        for (const session of ["b", "c"]) offer(acquire(session, session), flow)
        assert.deepStrictEqual((yield* drain()).filter((request) => request !== "unrelated"), ["a", "b", "c"])
      })
  )

  it.effect("the acquires of a flow keep their order, although the flow has become quiet again", () =>
    Effect.gen(function*() {
      const [{ drain, offer }, flow] = [yield* setUp(), busyFlow()]
      offer(acquire("a", "a"), flow)
      yield* TestClock.adjust(backlogMemoryMillis)
      offer(acquire("b", "b"), flow)
      assert.deepStrictEqual(yield* drain(), ["a", "b"])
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
      offer(later, busyFlow())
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

  it.effect("a resent acquire does not take the place of an attempt that precedes a release", () =>
    Effect.gen(function*() {
      const { drain, offer, outcomes } = yield* setUp()
      const flow = busyFlow({ resends: true })
      for (const command of [queue("old", "s"), release("release", "s", 1), queue("new", "s")]) offer(command, flow)
      assert.deepStrictEqual([yield* drain(), outcomes], [["old", "release", "new"], {}])
    }))

  it.effect.each(
    [
      [0, true, ["c", "b", "a"]],
      [0, false, ["a", "b", "c"]],
      [resendingQueueMillisMax, true, ["a", "b", "c"]]
    ] as const
  )(
    "%d ms after a rejection, the opens of a flow that resends (%s) are admitted in the order %j",
    ([millis, resends, expected]) =>
      Effect.gen(function*() {
        const [{ drain, offer }, flow] = [yield* setUp(), busyFlow({ resends })]
        offer(open("expired", 15_000), busyFlow({ resends: true }))
        yield* TestClock.adjust(resendingQueueMillisMax + sweepMillis + millis)
        for (const session of ["a", "b", "c"]) offer(open(session, 1_000, session), flow)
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
    ["a withdrawal", "gone", true, abandon("r")],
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
      yield* TestClock.adjust(targetMillis.min)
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
      const quiet = new Flow()
      const own = [...earlier, acquire("single", "t")].map((command) => offer(command, quiet).request)
      assert.includeMembers(yield* drain(40), own)
    }))

  it.effect("its two opens do not wait for the first opens of a fleet's bursts", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const [name, flow] of Arr.makeBy(100, () => new Flow()).entries()) {
        for (let at = 0; at < 4; at++) offer(open(`s${name}/${at}`, 1_000, "fleet"), flow)
      }
      const quiet = new Flow()
      for (const session of ["a", "b"]) offer(open(session, 1_000, session), quiet)
      assert.deepStrictEqual(yield* drain(2), ["a", "b"])
    }))

  it.effect("its acquire does not wait for acquires that follow long backlogs of releases", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      for (const [name, flow] of Arr.makeBy(20, () => new Flow()).entries()) {
        for (let at = 0; at < 50; at++) offer(end(`e${name}/${at}`), flow)
        offer(acquire(`a${name}`, `s${name}`), flow)
      }
      offer(acquire("single", "t"), new Flow())
      assert.include(yield* drain(40), "single")
    }))
})

describe("A flow is quiet", () => {
  /** Whether the request precedes the acquires of another flow. */
  const isFirst = Effect.fnUntraced(
    function*({ drain, offer }: Effect.Success<ReturnType<typeof setUp>>, sent: Command, flow: Flow) {
      for (const session of ["x", "y"]) {
        offer(acquire("other", session), Object.assign(new Flow(), { backloggedAtMillis: Infinity }))
      }
      const { request } = offer(sent, flow)
      return (yield* drain())[0] === request
    }
  )

  it.effect.each(
    [
      ["an acquire", true, acquire("a", "s")],
      ["an open", true, open("s", 1_000, "o")],
      ["a short Redis pipeline", true, redis(...Arr.replicate("Take", requestsPerFlowMin))],
      ["a long Redis pipeline", false, redis(...Arr.replicate("Take", requestsPerFlowMin + 1))]
    ] as const
  )("for %s: %s", ([, expected, sent]) =>
    Effect.gen(function*() {
      assert.strictEqual(yield* isFirst(yield* setUp(), sent, new Flow()), expected)
    }))

  it.effect.each([[backlogMemoryMillis - 1, false], [backlogMemoryMillis, true]] as const)(
    "%d ms after its backlog: %s",
    ([millis, expected]) =>
      Effect.gen(function*() {
        const [queued, flow] = [yield* setUp(), new Flow()]
        for (const session of ["a", "b", "c"]) queued.offer(acquire(session, session), flow)
        yield* queued.drain(3)
        yield* TestClock.adjust(millis)
        assert.strictEqual(yield* isFirst(queued, acquire("a", "s"), flow), expected)
      })
  )
})

it.effect.each([[1, true, 1], [6, true, 6], [6, false, 1]] as const)(
  "a saturated node with a backlog from %i flows (resending: %s) shrinks its window to %i",
  ([flowCount, resends, expected]) =>
    Effect.gen(function*() {
      const size = { min: 1, initial: 16, max: 16 }
      const { control, drain, offer } = yield* setUp(undefined, { isCpuSaturated: true, size })
      const flows = Arr.makeBy(flowCount, () => busyFlow({ resends }))
      for (let at = 0; at < 600; at++) offer(acquire("acquire", `a${at}`), flows[at % flowCount])
      for (let round = 0; round < 20; round++) yield* Effect.andThen(drain(1), TestClock.adjust(roundMillis))
      assert.strictEqual(control.windowSize, expected)
    })
)

describe("The limits of the queue", () => {
  it.effect.each(
    [
      ["a wait", 20_000, 20_000, true],
      ["a short wait on a stream", resendingQueueMillisMax, 1, true],
      ["any other short wait", queueMillisMax, 1, false],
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

  it.effect.each(
    [
      [3_000, true, 500],
      [15_000, true, resendingQueueMillisMax],
      [Infinity, true, resendingQueueMillisMax],
      [3_000, false, queueMillisMax]
    ] as const
  )(
    "an open with a TTL of %d ms, from a client that resends (%s), is rejected after %d ms",
    ([ttl, resends, millis]) =>
      Effect.gen(function*() {
        const { offer, outcomes } = yield* setUp()
        offer(open("s", ttl, "open"), new Flow({ resends }))
        yield* TestClock.adjust(millis - 1)
        assert.deepStrictEqual(outcomes, {})
        yield* TestClock.adjust(sweepMillis)
        assert.deepStrictEqual(outcomes, { open: "overloaded" })
      })
  )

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

  it.effect("the time in the queue extends the timeout, except for the part that shortens a wait", () =>
    Effect.gen(function*() {
      const { drain, offer } = yield* setUp()
      const sent = [release("r", "t", 1), acquire("a", "u", { waitMs: 100 }), acquire("b", "v", { waitMs: 1_000 })]
      const all = sent.map((command) => offer(command))
      yield* TestClock.adjust(300)
      yield* drain()
      assert.deepStrictEqual(all.map(({ deadlineMillis }) => deadlineMillis), [300, 200, 0])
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

  it.effect("while renewals stay queued, their flow's new sessions are rejected, and its pongs report them", () =>
    Effect.gen(function*() {
      const { drain, offer, outcomes } = yield* setUp()
      const flow = new Flow()
      for (let at = 0; at < 100; at++) offer(renew("s"), flow)
      for (let sample = 0; sample < samplesKept; sample++) {
        yield* drain(10)
        yield* TestClock.adjust(sampleMillis)
      }
      for (const sent of [open("a", 1_000, "open"), acquireImplicit("implicit", "b"), acquire("existing", "s")]) {
        offer(sent, flow)
      }
      offer(open("c", 1_000, "other"), new Flow())
      yield* drain()
      const reported = flow.reportedBacklog(samplesKept * sampleMillis)
      assert.deepStrictEqual([outcomes, reported], [{ open: "overloaded", implicit: "overloaded" }, 2])
    }))

  it.effect.each([[0, true], [5_000, false]] as const)(
    "after a stall of forwarded commands for %d ms, in which reads succeed, a busy leader rejects sessions: %s",
    ([stallMillis, rejects]) =>
      Effect.gen(function*() {
        const { control, drain, now } = yield* setUp(100, { isBusy: true })
        const forward = (operation: Pending["operation"]) => {
          const pending = { operation, origin: "follower", receivedAtMillis: now() } as Pending
          control.started(pending)
          return () => control.finished(pending, true)
        }
        yield* drain()
        const commit = forward({ command: renew("s") })
        for (let millis = 0; millis < stallMillis; millis += 500) {
          yield* TestClock.adjust(500)
          forward({ query: read })()
        }
        commit()
        for (let sample = 0; sample < samplesKept - 1; sample++) {
          for (let at = 0; at < defaultSessionRates.busyRenewalsMin; at++) forward({ command: renew("s") })()
          yield* TestClock.adjust(sampleMillis)
        }
        assert.strictEqual(control.sessionRejection.limit(now())?.isRejecting === true, rejects)
      })
  )
})
