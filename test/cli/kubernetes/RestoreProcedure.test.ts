/**
 * The order of the steps of a Kubernetes restore. `npm run check -- kubernetes` runs the command with real nodes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Backup, Installation } from "../../../src/cli/kubernetes/Installation.ts"
import { type Request, restore } from "../../../src/cli/kubernetes/RestoreProcedure.ts"
import { type Data, FakeInstallation, range } from "./FakeInstallation.ts"

const voter = { nodeId: "", raft: "", voter: true }

const old = (facts: Partial<Backup> = {}): Backup => ({
  clusterId: "old",
  file: "export",
  sha256: "",
  members: [voter],
  term: 2,
  index: 50,
  lastToken: 9,
  longestTtlMs: 0,
  ...facts
})

const defaults = { replace: null, discard: [], tokensAbove: null, longestTtl: 0, grantNow: false, forgetKeys: false }

const run = (installation: Installation, request: Partial<Request> = {}) =>
  restore(installation, { ...defaults, backup: old({ file: "backup" }), ...request })

const errorOf = (installation: Installation, request: Partial<Request> = {}) =>
  Effect.map(Effect.flip(run(installation, request)), ({ message }) => message)

/** Returns one installation for each point at which a restore can fail before it has completed. */
const failAtEveryPoint = Effect.fnUntraced(function*(request: Partial<Request> = {}) {
  const failed: Array<FakeInstallation> = []
  while (true) {
    const fake = new FakeInstallation(old(), "empty", old({ term: 3, index: 40, file: "newest" }), old(), old())
    fake.pointsUntilFailure = failed.length
    assert.strictEqual(yield* errorOf(fake, request), "injected failure")
    assert.strictEqual(fake.pointsUntilFailure, -1, "a step ran after the failure")
    if ((yield* fake.readJournal)?.restored?.isComplete) return failed
    failed.push(fake)
  }
})

describe("A Kubernetes restore that fails at any point", () => {
  it.effect.each([["backup", {}], ["newest", { backup: null }]] as const)(
    "resumes, and activates exactly one cluster (source %#)",
    ([file, request]) =>
      Effect.gen(function*() {
        for (const fake of yield* failAtEveryPoint(request)) {
          yield* run(fake, request)
          assert.deepStrictEqual(fake.disks, [...fake.activated, "empty", "empty", "empty", "empty"])
          assert.deepStrictEqual([fake.activated[0]!.file, fake.replicas], [file, 5])
          assert.sameMembers([...fake.joining], [1, 2, 3, 4])
        }
      })
  )

  it.effect("neither reuses tokens nor starts an empty cluster if all volumes are then lost", () =>
    Effect.gen(function*() {
      for (const fake of yield* failAtEveryPoint({ tokensAbove: 0 })) {
        const before = fake.activated[0]?.lastToken ?? 0
        fake.disks.fill("empty")
        assert.isAbove((yield* run(fake, { tokensAbove: 0 })).lastToken, before)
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
        assert.strictEqual((yield* run(fake, { discard: ["data-0"], replace: "new-1" })).lastToken, 2 * range)
      }))
  }

  it.effect("resumes without a restart if the new cluster is running, but not with another backup", () =>
    Effect.gen(function*() {
      const fake = (yield* failAtEveryPoint()).at(-1)!
      assert.match(yield* errorOf(fake, { backup: old({ sha256: "other" }) }), /is unfinished.*--replace new-1/)
      yield* run(fake)
      assert.strictEqual(fake.stops, 1)
    }))
})

describe("A Kubernetes restore", () => {
  it.effect("replaces a restored cluster only if --replace names it, and then issues higher tokens", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), old(), old())
      yield* run(fake)
      assert.match(yield* errorOf(fake), /already completed.*--replace new-1/)
      fake.disks.fill("empty")
      assert.strictEqual((yield* run(fake, { replace: "new-1" })).lastToken, 2 * range)
      assert.match(yield* errorOf(fake, { replace: "new-1" }), /--replace new-2/)
      assert.strictEqual(fake.stops, 2)
    }))

  it.effect("respects the tokens and TTLs of volumes that are newer than the backup", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), "corrupt", old({ lastToken: 3 * range + 1, longestTtlMs: 90_000 }))
      yield* run(fake, { discard: ["data-1"] })
      assert.include(fake.activated[0], { file: "backup", lastToken: 4 * range, longestTtlMs: 90_000 })
    }))

  const unsafe: ReadonlyArray<readonly [string, Array<Data>, Partial<Request>, RegExp]> = [
    ["a volume cannot be exported", [old(), "corrupt", "corrupt"], { discard: ["data-1"] }, /--discard data-2/],
    ["earlier restores are unknown", [old({ clusterId: "reinstalled" }), "empty", "empty"], {}, /--tokens-above/],
    ["there is no data to restore", ["empty", "empty", "empty"], { backup: null }, /No volume has readable data/],
    ["the newest volume is ambiguous", [old(), old({ clusterId: "b" }), old()], { backup: null }, /different clusters/]
  ]
  for (const [condition, disks, request, expected] of unsafe) {
    it.effect(`deletes no data and starts no node if ${condition}`, () =>
      Effect.gen(function*() {
        const fake = new FakeInstallation(...disks)
        assert.match(yield* errorOf(fake, request), expected)
        assert.deepStrictEqual([fake.disks, fake.replicas], [disks, 0])
      }))
  }

  it.effect("deletes no data if another tool scales the StatefulSet up", () =>
    Effect.gen(function*() {
      const fake = Object.assign(new FakeInstallation(old(), old(), old()), { stop: Effect.void })
      assert.match(yield* errorOf(fake), /was scaled up/)
      assert.deepStrictEqual(fake.disks, [old(), old(), old()])
    }))

  it.effect.each([{ clusterId: "new-1", lastToken: 5 }, { clusterId: "other", lastToken: range }])(
    "stops the nodes if they run the cluster $clusterId at token $lastToken",
    (counter) =>
      Effect.gen(function*() {
        const fake = Object.assign(new FakeInstallation(old(), old(), old()), { tokenCounter: Effect.succeed(counter) })
        assert.match(yield* errorOf(fake), /The nodes were stopped/)
        assert.strictEqual(fake.replicas, 0)
      })
  )
})
