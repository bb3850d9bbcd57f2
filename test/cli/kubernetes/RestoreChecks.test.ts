/** The plan of a Kubernetes restore, and its checks before and after the nodes stop. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { fail } from "../../../src/cli/kubernetes/Installation.ts"
import type { Request } from "../../../src/cli/kubernetes/Plan.ts"
import { makePlan } from "../../../src/cli/kubernetes/RestorePlanner.ts"
import { type Data, FakeInstallation, tick } from "./FakeInstallation.ts"
import { defaults, errorOf, key, old, run, secured, stderr, voter } from "./Fixtures.ts"

const withKey = old({ access: secured(1, { keys: [key("leaked")] }), members: [voter, voter, voter] })
const revoked = { ...withKey, index: 60, access: secured(2) }
const other = old({ clusterId: "other" })

const assertUntouched = Effect.fnUntraced(function*(fake: FakeInstallation) {
  assert.deepStrictEqual([fake.stops, yield* fake.readJournal], [0, null])
})

describe("The plan of a Kubernetes restore", () => {
  it.effect("shows the target, its health, both cluster IDs and the steps, and changes nothing", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(other, other, other)
      yield* makePlan(fake, { ...defaults, replace: ["other"] })
      assert.match(yield* stderr, /context +staging\nnamespace +locks\n.*\nhealth +healthy, 3 of 3 pods ready/)
      assert.match(yield* stderr, /current cluster +other .*\nbackup's cluster +old [^]*Export data-0, data-1, data-2/)
      yield* assertUntouched(fake)
    }))

  it.effect("is rejected if scaling down would delete claims", () =>
    Effect.gen(function*() {
      const fake = Object.assign(new FakeInstallation(old(), old(), old()), { requireRetention: fail("whenScaled") })
      assert.strictEqual(yield* errorOf(fake), "whenScaled\nNothing was changed.")
      yield* assertUntouched(fake)
    }))

  it.effect("needs --discard if the deletion of a pod's claim is pending, even if its node does not respond", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), old(), "corrupt")
      fake.terminating = [1, 2]
      assert.include(yield* errorOf(fake), "pending deletion of data-1, data-2.")
      yield* assertUntouched(fake)
      yield* makePlan(fake, { ...defaults, discard: ["data-1", "data-2"] })
    }))
})

interface Refusal {
  readonly condition: string
  readonly disks: Array<Data>
  readonly request: Partial<Request>
  readonly error: RegExp
  readonly override: Partial<Request>
}

const refusals: ReadonlyArray<Refusal> = [{
  condition: "of another cluster's backup",
  disks: [other, other, other],
  request: { replace: ["old"] },
  error: /belongs to the cluster old, but this StatefulSet has the cluster other/,
  override: { replace: ["other"] }
}, {
  condition: "of a revoked key",
  disks: [withKey, revoked, revoked],
  request: { backup: withKey },
  error: /\n {2}key leaked of account ci \(admin\)\n/,
  override: { forgetKeys: true }
}, {
  condition: "that disables another cluster's authentication",
  disks: [other, other, other],
  request: { backup: old({ access: new AccessTable() }), replace: ["other"], forgetKeys: true },
  error: /authentication is disabled/,
  override: { acceptWiderAccess: true }
}]

describe.each(refusals)("A Kubernetes restore $condition", ({ disks, error, override, request }) => {
  it.effect("is rejected before any node stops, and suggests no value for a flag", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(...disks)
      const message = yield* errorOf(fake, request)
      assert.match(message, error)
      assert.notMatch(message, /--replace other/)
      yield* assertUntouched(fake)
    }))

  it.effect("restores the replica count if only the exports reveal the problem, and succeeds with a flag", () =>
    Effect.gen(function*() {
      const fake = Object.assign(new FakeInstallation(...disks), { isResponsive: false, replicas: 2 })
      assert.match(yield* errorOf(fake, request), error)
      assert.deepStrictEqual([fake.disks, fake.stops, fake.replicas], [disks, 1, 2])
      assert.strictEqual((yield* run(fake, { ...request, ...override })).lastToken, tick)
    }))
})

describe("A Kubernetes restore", () => {
  it.effect("lists the wider access that the operator accepts", () =>
    Effect.gen(function*() {
      yield* run(new FakeInstallation(revoked, revoked, revoked), { backup: withKey, acceptWiderAccess: true })
      assert.include(yield* stderr, "current cluster denies:\n  key leaked")
    }))

  it.effect("leaves the nodes stopped after a failed check if a discarded claim was deleted", () =>
    Effect.gen(function*() {
      const fake = Object.assign(new FakeInstallation(old(), old(), "corrupt"), { terminating: [1] })
      assert.match(yield* errorOf(fake, { discard: ["data-1"] }), /no export of data-2.*\n.*has 0 replicas/)
    }))

  const coverage: ReadonlyArray<readonly [string, Array<Data>, boolean]> = [
    ["lists the backup's keys if there is no export", ["empty", "empty", "empty"], true],
    ["lists the backup's keys if only a minority has data", [withKey, "empty", "empty"], true],
    ["lists the backup's keys if the exports predate them", [old(), old(), old()], true],
    ["lists no key if a quorum has the backup's keys", [withKey, withKey, "empty"], false]
  ]
  for (const [title, disks, isListed] of coverage) {
    it.effect(title, () =>
      Effect.gen(function*() {
        yield* run(new FakeInstallation(...disks), { backup: withKey })
        assert.strictEqual((yield* stderr).includes("The restore allows:\n  key leaked"), isListed)
      }))
  }

  const ahead: ReadonlyArray<readonly [string, Data]> = [
    ["a token", old({ lastToken: 5 * tick })],
    ["the clock of the last entry", old({ wallMillis: 5_000 })]
  ]
  for (const [what, data] of ahead) {
    it.effect(`replaces no data if ${what} on any volume is ahead of the pod's clock`, () =>
      Effect.gen(function*() {
        const fake = Object.assign(new FakeInstallation(old(), old(), old(), data), { replicas: 3 })
        assert.match(yield* errorOf(fake), /correct the clock, or pass --tokens-above\D*\n.*back to 3 replicas/)
        assert.deepStrictEqual(fake.disks, [old(), old(), old(), data])
        assert.strictEqual((yield* run(fake, { tokensAbove: 6 * tick })).lastToken, 6 * tick)
      }))
  }

  it.effect("fails if the pod's counter is behind the backup's clock, although no volume has data", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation("empty", "empty", "empty")
      assert.include(yield* errorOf(fake, { backup: old({ wallMillis: 5_000 }) }), "correct the clock")
      assert.isEmpty(fake.activated)
    }))

  it.effect("fails if the pod's clock is behind the latest restore, even after the loss of all volumes", () =>
    Effect.gen(function*() {
      const fake = new FakeInstallation(old(), old(), old())
      yield* run(fake)
      Object.assign(fake, { clockMicros: 0, disks: ["empty", "empty", "empty"] })
      assert.include(yield* errorOf(fake, { replace: ["new-1"] }), `tokens have reached ${tick}`)
    }))

  it.effect("of the cluster's own backup needs no flag for a scaled-away volume of an earlier cluster", () =>
    Effect.gen(function*() {
      const fake = Object.assign(new FakeInstallation(withKey, withKey, withKey, other), { replicas: 3 })
      assert.strictEqual((yield* run(fake, { backup: withKey })).lastToken, tick)
    }))
})
