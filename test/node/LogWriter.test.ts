/** Tests the order of a batch's writes and messages, and the log writer's response to each failure of the disk. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Clock, Effect, Exit, Queue } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../src/node/Environment.ts"
import type { Corruptions } from "../../src/node/integrity/Corruptions.ts"
import { LostFiles } from "../../src/node/integrity/LostFiles.ts"
import { LogWriter } from "../../src/node/LogWriter.ts"
import { WriteQueue } from "../../src/node/WriteQueue.ts"
import { Action } from "../../src/raft/Action.ts"
import type { Event } from "../../src/raft/Event.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { hardStateOf, type RaftState } from "../../src/raft/RaftState.ts"
import { LogStoreError, type LogWrite } from "../../src/storage/LogStore.ts"
import { SnapshotStoreError, type StoredSnapshot } from "../../src/storage/SnapshotStore.ts"
import { appended, entriesOf, leader, node, proposed, snapshotOf } from "../raft/support/build.ts"
import { stub } from "../support/Stub.ts"
import { makeLogs } from "../transport/Logs.ts"

const entries = entriesOf([1], {}, 2)
const persist = Action.PersistEntries({ entries })
const acknowledge = Action.SendAfterSync({ to: NodeId.make("n2"), message: appended({ term: 1, match: 2 }) })

/** Each write takes the next of `outcomes`, which is a duration or a failure. Later writes succeed immediately. */
const setUp = Effect.fnUntraced(function*(
  outcomes: Array<number | LogStoreError["reason"]>,
  state: RaftState = node({ log: [1, 1] })
) {
  const [clock, inbox, logs] = [yield* Clock.Clock, yield* Queue.bounded<Event>(1), makeLogs()]
  const [observe, persisted, reset] = [vi.fn(), vi.fn(), vi.fn()]
  const steps: Array<string> = []
  const step = (name: string) => Effect.sync(() => void steps.push(name))
  const env = stub<Environment>({
    config: { timings: { heartbeatMillis: 50 } },
    now: () => clock.currentTimeMillisUnsafe(),
    metrics: { appendSeconds: { observe } },
    traces: { persisted }
  })
  const write = vi.fn(({ isRewrite }: LogWrite) =>
    Effect.flatMap(step(isRewrite ? "rewrite" : "write"), () => {
      const next = outcomes.shift() ?? 0
      return typeof next === "number"
        ? Effect.sleep(next)
        : Effect.fail(new LogStoreError({ reason: next, message: next }))
    })
  )
  const writes = new WriteQueue(env, { takeUnwritten: () => new Map() })
  const files = {
    isLost: false,
    missingSnapshot: null as string | null,
    install: step("persist snapshot") as Effect.Effect<void, SnapshotStoreError>,
    rewriteSnapshot: Effect.void as Effect.Effect<void, SnapshotStoreError>
  }
  const repair: Corruptions["repair"] = (store, reason, rewrite) => Effect.tap(step(`${reason} ${store}`), rewrite)
  const rewrite = Effect.gen(function*() {
    yield* Effect.andThen(step("rewrite snapshot"), files.rewriteSnapshot)
    files.missingSnapshot = null
    return stub<StoredSnapshot>({})
  })
  const findLostFile = Effect.sync(() => files.isLost ? { isReplaced: false, message: "the log is missing" } : null)
  const lostFiles = new LostFiles({
    corruptions: { add: vi.fn(), repair, resolve: () => void (files.isLost = false) },
    logStore: { findLostFile, write },
    snapshotStore: { findMissing: Effect.sync(() => files.missingSnapshot) },
    snapshotter: { rewrite: () => rewrite },
    writes
  })
  const writer = new LogWriter({
    corruptions: { repair },
    electionTimer: { reset },
    env,
    inbox,
    logStore: { write },
    lostFiles,
    outbox: { post: (to, { _tag }) => void steps.push(`${_tag} to ${to}`), flush: () => step("flush") },
    snapshotFetcher: { persist: () => files.install, release: () => void steps.push("release snapshot") },
    staleStores: { marks: new Map() },
    state: () => state,
    writes
  })
  const fiber = yield* Effect.forkChild(logs.keep(Effect.flip(writer.run())), { startImmediately: true })
  yield* Effect.forkChild(logs.keep(lostFiles.monitor(() => writer.wake())), { startImmediately: true })
  const add = (...actions: ReadonlyArray<Action>) => {
    writes.add(state, actions)
    writer.wake()
  }
  const stepsIn = (millis: number) => Effect.map(TestClock.adjust(millis), () => steps.splice(0))
  const shutDown = Effect.forkChild(logs.keep(lostFiles.beforeShutdown(() => writer.wake())))
  return { add, fiber, files, inbox, logs, observe, persisted, reset, shutDown, state, stepsIn, write, writer, writes }
})

const sent = ["Raft to n2", "flush"]

describe("A lost log file", () => {
  const withSnapshot = { ...node({ log: [1, 1] }), snapshot: snapshotOf(1, 1) }

  it.effect("suspends an idle node within a second, until the log and the snapshot are rewritten", () =>
    Effect.gen(function*() {
      const { add, files, stepsIn, writer } = yield* setUp([0, "not-rewritten", "full"], withSnapshot)
      files.isLost = true
      expect(yield* stepsIn(999)).toEqual([])
      expect(yield* stepsIn(1)).toEqual(["write", "rewrite"])
      add(acknowledge)
      expect(yield* stepsIn(9_999)).toEqual(["rewrite"])
      expect([writer.stallReason, writer.syncMillis]).toEqual([expect.stringContaining("the log is missing"), 9_999])
      expect(yield* stepsIn(1)).toEqual(["rewrite", "rewrite snapshot", ...sent])
      assert.isNull(writer.stallReason)
    }))

  it.effect.each([1_500, "io", "corrupt"] as const)(
    "holds the current batch, and stops no node (write: %s)",
    (first) =>
      Effect.gen(function*() {
        const { add, fiber, files, stepsIn } = yield* setUp([first, "io"])
        files.isLost = true
        add(persist, acknowledge)
        expect(yield* stepsIn(4_000)).toEqual(["write", "rewrite"])
        assert.isUndefined(fiber.pollUnsafe())
      })
  )

  it.effect("does not stop a node that was about to install a deleted snapshot", () =>
    Effect.gen(function*() {
      const { add, files, stepsIn } = yield* setUp([], withSnapshot)
      const repair = ["rewrite", "rewrite snapshot"]
      files.install = Effect.fail(
        new SnapshotStoreError({ reason: "not-writable", message: "", cause: { code: "ENOENT" } })
      )
      add(Action.InstallSnapshot({ snapshot: snapshotOf(1, 1), keepsLog: true }), acknowledge)
      expect(yield* stepsIn(1)).toEqual(["rewrite snapshot", "write", ...repair, "release snapshot", ...sent, "write"])
    }))
})

describe("A missing snapshot", () => {
  const repair = ["file is missing snapshot", "rewrite snapshot"]

  it.effect("is rewritten within a second, while writes continue", () =>
    Effect.gen(function*() {
      const { add, files, stepsIn } = yield* setUp([])
      Object.assign(files, { missingSnapshot: "file", rewriteSnapshot: Effect.sleep(100) })
      expect([yield* stepsIn(999), yield* stepsIn(1)]).toEqual([[], repair])
      add(persist, acknowledge)
      expect([yield* stepsIn(1), yield* stepsIn(60_000)]).toEqual([["write", ...sent], []])
    }))

  it.effect("is rewritten again 31 s after a failure", () =>
    Effect.gen(function*() {
      const { files, stepsIn } = yield* setUp([])
      const full = new SnapshotStoreError({ reason: "full", message: "" })
      Object.assign(files, { missingSnapshot: "file", rewriteSnapshot: Effect.fail(full) })
      expect([yield* stepsIn(1_000), yield* stepsIn(30_999), yield* stepsIn(1)]).toEqual([repair, [], repair])
    }))

  it.effect("is not rewritten before a lost log", () =>
    Effect.gen(function*() {
      const { files, stepsIn } = yield* setUp([0, "not-rewritten"])
      Object.assign(files, { isLost: true, missingSnapshot: "file" })
      expect(yield* stepsIn(4_000)).toEqual(["write", "rewrite"])
    }))
})

describe("A shutdown", () => {
  it.effect.each([
    { subject: "intact files", lost: {}, steps: [] },
    { subject: "a lost log", lost: { isLost: true }, steps: ["write", "rewrite"] },
    { subject: "a lost snapshot", lost: { missingSnapshot: "a" }, steps: ["a is missing snapshot", "rewrite snapshot"] }
  ])("with $subject ends after the steps $steps", ({ lost, steps }) =>
    Effect.gen(function*() {
      const { files, logs, shutDown, stepsIn } = yield* setUp([])
      Object.assign(files, lost)
      const shutdown = yield* shutDown
      expect([yield* stepsIn(100), shutdown.pollUnsafe()]).toEqual([steps, Exit.void])
      assert.notInclude(logs.lines.map(({ message }) => message).join(), "incomplete")
    }))

  it.effect.each(
    [
      { subject: "a first repair that fails", after: 0, second: "not-rewritten", message: /may be incomplete/ },
      { subject: "an immediate retry that fails", after: 1_500, second: "not-rewritten", message: /may be incomplete/ },
      { subject: "an immediate retry that succeeds", after: 1_500, second: 0, message: /writes have resumed/ }
    ] as const
  )("ends promptly after $subject", ({ after, message, second }) =>
    Effect.gen(function*() {
      const { files, logs, shutDown, stepsIn } = yield* setUp([0, "not-rewritten", second])
      files.isLost = true
      yield* stepsIn(after)
      const shutdown = yield* shutDown
      expect([(yield* stepsIn(100)).at(-1), shutdown.pollUnsafe()]).toEqual(["rewrite", Exit.void])
      assert.match(logs.lines.at(-1)!.message, message)
    }))

  it.effect("waits 5 s for a slow repair, and then logs an error", () =>
    Effect.gen(function*() {
      const { files, logs, shutDown, stepsIn } = yield* setUp([0, 60_000])
      files.isLost = true
      const shutdown = yield* shutDown
      yield* stepsIn(4_999)
      assert.isUndefined(shutdown.pollUnsafe())
      yield* stepsIn(1)
      assert.isDefined(shutdown.pollUnsafe())
      expect(logs.lines.at(-1)).toMatchObject({ message: "stopping with data files that may be incomplete" })
    }))
})

describe("A batch", () => {
  it.effect("a snapshot is stored before the log, and a message is sent only after both", () =>
    Effect.gen(function*() {
      const { add, inbox, reset, stepsIn } = yield* setUp([10])
      add(Action.InstallSnapshot({ snapshot: snapshotOf(1, 1), keepsLog: true }), acknowledge)
      add(persist)
      expect(yield* stepsIn(9)).toEqual(["persist snapshot", "write"])
      expect(yield* stepsIn(2)).toEqual(["release snapshot", ...sent, "write"])
      expect([Queue.sizeUnsafe(inbox), reset.mock.calls]).toEqual([0, []])
    }))

  it.effect("a durable vote restarts the election timer", () =>
    Effect.gen(function*() {
      const { add, reset, state, stepsIn } = yield* setUp([10], node({ log: [1], votedFor: "n2" }))
      add(Action.PersistHardState({ hardState: hardStateOf(state) }))
      yield* stepsIn(10)
      expect(reset.mock.calls).toEqual([[state, { _tag: "ArmElectionTimer", arming: state.arming, after: "timeout" }]])
    }))

  it.effect.each([true, false])(
    "a leader gets one Persisted event (inbox full: %s)",
    (isFull) =>
      Effect.gen(function*() {
        const { add, inbox, stepsIn } = yield* setUp([10], leader({ log: [1] }))
        if (isFull) Queue.offerUnsafe(inbox, proposed(1))
        add(persist, acknowledge)
        expect(yield* stepsIn(10)).toEqual(["write", ...sent])
        if (isFull) yield* Queue.take(inbox)
        expect(yield* Queue.clear(inbox)).toEqual([{ _tag: "Persisted", term: 1, index: 2 }])
        expect(yield* Queue.clear(inbox)).toEqual([])
      })
  )
})

it.effect("A requested rewrite starts immediately on an idle disk", () =>
  Effect.gen(function*() {
    const { stepsIn, writer } = yield* setUp([])
    yield* Effect.forkChild(writer.rewrite())
    expect(yield* stepsIn(1)).toEqual(["rewrite"])
  }))

describe("The measured sync time", () => {
  it.effect("the sync time is the median of three writes, or the duration of an overdue write", () =>
    Effect.gen(function*() {
      const { add, observe, persisted, stepsIn, writer } = yield* setUp([20, 49, 5, 8, 1_000])
      for (const expected of [0, 20, 20, 8, 100]) {
        add(persist)
        yield* stepsIn(100)
        assert.strictEqual(writer.syncMillis, expected)
      }
      expect([observe.mock.calls[0], persisted.mock.calls[0]]).toEqual([[0.02], [entries, 20]])
    }))

  it.effect.each([[49, 0], [50, 3]] as const)(
    "after a write of %d ms, an idle disk is probed %d times",
    ([millis, probes]) =>
      Effect.gen(function*() {
        const { add, state, stepsIn, write } = yield* setUp([millis])
        add(persist)
        assert.lengthOf(yield* stepsIn(millis + 999), 1)
        add()
        assert.lengthOf(yield* stepsIn(1), Math.min(1, probes))
        yield* stepsIn(60_000)
        expect(write.mock.calls.slice(1))
          .toMatchObject(Array.from({ length: probes }, () => [{ hardState: hardStateOf(state), entries: [] }]))
      })
  )
})

describe("A failed write", () => {
  it.effect("a full disk is reported and retried every 500 ms, and no message is sent meanwhile", () =>
    Effect.gen(function*() {
      const { add, logs, stepsIn, writer } = yield* setUp(["full", "full"])
      add(persist, acknowledge)
      expect([yield* stepsIn(999), writer.stallReason]).toEqual([["write", "write"], "full"])
      expect([yield* stepsIn(1), writer.stallReason]).toEqual([["write", ...sent], null])
      expect(logs.lines).toMatchObject([
        { level: "ERROR", message: "the disk is full; writes are suspended", annotations: { reason: "full" } },
        { level: "INFO", message: "disk space is available again; writes have resumed" }
      ])
    }))

  it.effect.each(
    [
      [["io"], ["write"], "io"],
      [["full", "io"], ["write", "write"], "io"],
      [["corrupt", "corrupt"], ["write", "corrupt log", "rewrite"], "corrupt"],
      [["full", "corrupt", "full"], ["write", "write", "corrupt log", "rewrite", "rewrite", ...sent], undefined]
    ] as const
  )(
    "the failures %j lead to the steps %j, and to the fatal error %s",
    ([failures, steps, fatal]) =>
      Effect.gen(function*() {
        const { add, fiber, stepsIn } = yield* setUp([...failures])
        add(persist, acknowledge)
        expect(yield* stepsIn(1_000)).toEqual(steps)
        const exit = fiber.pollUnsafe()
        assert.strictEqual(exit && (yield* exit).reason, fatal)
      })
  )

  it.effect.each(
    [[1, ["rewrite", ...sent]], ["full", ["rewrite", "write", ...sent]], ["io", ["rewrite"]]] as const
  )("a requested rewrite with the outcome %s leads to the steps %j", ([outcome, steps]) =>
    Effect.gen(function*() {
      const { state, stepsIn, write, writer, writes } = yield* setUp([outcome])
      writes.add(state, [persist, acknowledge])
      const rewrite = yield* Effect.forkChild(writer.rewrite(), { startImmediately: true })
      expect(yield* stepsIn(1)).toEqual(steps)
      assert.strictEqual(Exit.isSuccess(rewrite.pollUnsafe()!), outcome === 1)
      expect(write.mock.calls[0]).toMatchObject([{ reset: state.log.start, entries: entriesOf([1, 1]) }])
    }))
})
