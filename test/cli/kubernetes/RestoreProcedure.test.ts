/**
 * The order of the steps of a Kubernetes restore. `npm run check -- kubernetes` runs the command with real nodes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { Backup } from "../../../src/cli/kubernetes/Backup.ts"
import { fail } from "../../../src/cli/kubernetes/Installation.ts"
import type { Request } from "../../../src/cli/kubernetes/Plan.ts"
import { type Data, FakeInstallation, tick } from "./FakeInstallation.ts"
import { errorOf, old, run, stderr, voter } from "./Fixtures.ts"

/** Returns one installation for each point at which a restore can fail before it has completed. */
const failAtEveryPoint = Effect.fnUntraced(function*(request: Partial<Request> = {}) {
  const failed: Array<FakeInstallation> = []
  while (true) {
    const fake = new FakeInstallation(old(), "empty", old({ term: 3, index: 40, file: "newest" }), old(), old())
    fake.pointsUntilFailure = failed.length
    const before = [...fake.disks]
    const message = yield* errorOf(fake, request)
    assert.match(message, /^injected failure\n/)
    if (!message.includes("is unfinished")) assert.deepStrictEqual([fake.disks, fake.replicas], [before, 5])
    else if (fake.disks.at(-1) !== "empty") assert.strictEqual(fake.replicas, 0, "old volumes were started")
    if ((yield* fake.readJournal)?.restored?.isComplete) return failed
    failed.push(fake)
  }
})

const healthy = () => new FakeInstallation(old(), old(), old())

describe("A Kubernetes restore that fails at any point", () => {
  it.effect.each([["backup", {}], ["newest", { backup: null }]] as const)(
    "resumes, and activates exactly one cluster (source %#)",
    ([file, request]) =>
      Effect.gen(function*() {
        for (const fake of yield* failAtEveryPoint(request)) {
          yield* run(fake, request)
          assert.deepStrictEqual(fake.disks, [...fake.activated, "empty", "empty", "empty", "empty"])
          assert.deepStrictEqual([fake.activated[0]!.file, fake.replicas], [file, 5])
        }
      })
  )

  it.effect("neither reuses tokens nor starts an empty cluster if all volumes are then lost", () =>
    Effect.gen(function*() {
      for (const fake of yield* failAtEveryPoint()) {
        const before = fake.activated[0]?.lastToken ?? 0
        fake.disks.fill("empty")
        assert.isAbove((yield* run(fake)).lastToken, before)
      }
    }))

  const changes: ReadonlyArray<readonly [string, (restored: Backup) => Array<Data>]> = [
    [
      "its cluster has lost its quorum",
      (restored) => [{ ...restored, members: [voter, voter, voter] }, "empty", "empty"]
    ],
    ["its cluster may be on an unreadable volume", () => ["corrupt", "empty", "empty"]],
    ["the old cluster has since granted locks", (restored) => [restored, old({ longestTtlMs: 1_000 }), old()]]
  ]
  for (const [reason, disksOf] of changes) {
    it.effect(`needs --replace if ${reason}`, () =>
      Effect.gen(function*() {
        const fake = (yield* failAtEveryPoint()).at(-1)!
        Object.assign(fake, { disks: disksOf(fake.activated[0]!), replicas: 0 })
        assert.include(yield* errorOf(fake, { discard: ["data-0"] }), reason)
        assert.deepStrictEqual(fake.disks, disksOf(fake.activated[0]!))
        assert.strictEqual((yield* run(fake, { discard: ["data-0"], replace: ["new-1"] })).lastToken, 2 * tick)
      }))
  }

  it.effect("restarts and keeps the new cluster if its pods are not ready", () =>
    Effect.gen(function*() {
      const fake = Object.assign((yield* failAtEveryPoint()).at(-1)!, { isResponsive: false })
      yield* run(fake)
      assert.deepStrictEqual([fake.stops, fake.activated.length], [2, 1])
    }))

  it.effect("resumes without a restart if the new cluster is running, but not with another backup", () =>
    Effect.gen(function*() {
      const fake = (yield* failAtEveryPoint()).at(-1)!
      assert.match(yield* errorOf(fake, { backup: old({ sha256: "other" }) }), /is unfinished.*new-1.*--replace/)
      yield* run(fake)
      assert.strictEqual(fake.stops, 1)
    }))
})

describe("A Kubernetes restore", () => {
  it.effect("replaces a restored cluster only if --replace names it, and then issues higher tokens", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), old(), old())
      yield* run(fake)
      assert.match(yield* errorOf(fake), /already completed.*new-1.*--replace/)
      fake.disks.fill("empty")
      assert.strictEqual((yield* run(fake, { replace: ["new-1"] })).lastToken, 2 * tick)
      assert.match(yield* errorOf(fake, { replace: ["new-1"] }), /new-2.*--replace/)
      assert.strictEqual(fake.stops, 2)
    }))

  it.effect("respects the TTLs of volumes that are newer than the backup", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), "corrupt", old({ longestTtlMs: 90_000 }))
      yield* run(fake, { discard: ["data-1"] })
      assert.include(fake.activated[0], { file: "backup", longestTtlMs: 90_000 })
    }))

  const unsafe: ReadonlyArray<readonly [string, Array<Data>, Partial<Request>, RegExp]> = [
    ["a volume cannot be exported", ["corrupt", "corrupt", "empty"], { discard: ["data-0"] }, /no export of data-1\./],
    ["there is no data to restore", ["empty", "empty", "empty"], { backup: null }, /No volume has readable data/],
    ["the newest volume is ambiguous", [old(), old({ clusterId: "b" }), old()], { backup: null }, /different clusters/]
  ]
  for (const [condition, disks, request, expected] of unsafe) {
    it.effect(`deletes no data and restores the replica count if ${condition}`, () =>
      Effect.gen(function*() {
        const fake = new FakeInstallation(...disks)
        assert.match(yield* errorOf(fake, request), expected)
        assert.deepStrictEqual([fake.disks, fake.replicas], [disks, 3])
      }))
  }

  it.effect("deletes no data if another tool scales the StatefulSet up", () =>
    Effect.gen(function*() {
      const fake = healthy()
      fake.awaitStopped = fake.scale(3)
      assert.match(yield* errorOf(fake), /was scaled up/)
      assert.deepStrictEqual(fake.disks, [old(), old(), old()])
    }))

  it.effect("stops waiting for the pods within two seconds of a scale-up, and reports the state", () =>
    Effect.gen(function*() {
      const fake = Object.assign(healthy(), { awaitStopped: Effect.never })
      const fiber = yield* Effect.forkChild(errorOf(fake))
      yield* TestClock.adjust("10 seconds")
      assert.isUndefined(fiber.pollUnsafe())
      fake.replicas = 5
      yield* TestClock.adjust("2 seconds")
      assert.match(yield* Fiber.join(fiber), /was scaled up.*\n.*replaced no data, and the StatefulSet has 5 replicas/)
    }))

  it.effect.each(
    [
      [
        { awaitStopped: Effect.never },
        /Interrupted.*replaced no data.*has 0 replicas.*\nTo abandon.*\n {2}scale to 3$/
      ],
      [{ awaitReady: () => Effect.never }, /Interrupted.*is unfinished.*has 3 replicas.*run the command again\.$/]
    ] as const
  )("reports the state and how to continue when it is interrupted (%#)", ([hang, expected]) =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(run(Object.assign(healthy(), hang)))
      yield* TestClock.adjust("1 second")
      yield* Fiber.interrupt(fiber)
      assert.match(yield* stderr, expected)
    }))

  const noRestart: ReadonlyArray<readonly [string, (fake: FakeInstallation) => object, RegExp]> = [
    ["a claim disappears", (fake) => ({ awaitStopped: Effect.sync(() => fake.disks.pop()) }), /deleted.*: data-2/],
    [
      "another restore has taken over",
      (fake) => ({ writeJournal: () => fake.stops === 0 ? Effect.void : fail("conflict"), mount: () => fail("gone") }),
      /Could not restart the nodes: conflict/
    ]
  ]
  for (const [condition, faultsOf, expected] of noRestart) {
    it.effect(`leaves the nodes stopped after a failure if ${condition}`, () =>
      Effect.gen(function*() {
        const fake = healthy()
        assert.match(yield* errorOf(Object.assign(fake, faultsOf(fake))), expected)
        assert.deepStrictEqual([fake.replicas, fake.activated], [0, []])
      }))
  }

  it.effect("leaves the nodes stopped after a failed check if an earlier restore is unfinished", () =>
    Effect.gen(function*() {
      const fake = (yield* failAtEveryPoint()).find(({ activated }) => activated.length > 0)!
      fake.disks[1] = "corrupt"
      fake.replicas = 5
      assert.match(yield* errorOf(fake, { replace: ["new-1"] }), /no export of data-1.*\nThe restore is unfinished/)
      assert.strictEqual(fake.replicas, 0)
    }))

  it.effect.each([{ clusterId: "new-1", lastToken: 5 }, { clusterId: "other", lastToken: tick }])(
    "stops the nodes if they run the cluster $clusterId at token $lastToken",
    (counter) =>
      Effect.gen(function*() {
        const fake = Object.assign(new FakeInstallation(old(), old(), old()), { tokenCounter: Effect.succeed(counter) })
        assert.match(yield* errorOf(fake), /The nodes were stopped/)
        assert.strictEqual(fake.replicas, 0)
      })
  )
})

it.effect("A restore takes the minimum holds of the newest export, unless the backup is at least as new", () =>
  Effect.gen(function*() {
    for (const [index, expected] of [[50, ["newest"]], [70, []]] as const) {
      const installation = new FakeInstallation(old({ index: 60 }), old({ index: 70, file: "newest" }), "empty")
      yield* run(installation, { backup: old({ index, file: "backup" }) })
      assert.deepStrictEqual<unknown>(installation.holdSources.map(({ file }) => file), expected)
    }
  }))
