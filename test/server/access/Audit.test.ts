/** The audit log records each privileged operation with its caller, address and outcome. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, References, Stream } from "effect"
import { SecureRandom } from "effect/crypto"
import { EventLog } from "../../../src/node/EventLog.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import * as GuardedServices from "../../../src/server/access/GuardedServices.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { DashboardOverview } from "../../../src/server/cluster/DashboardOverview.ts"
import { Events, makeEvents } from "../../../src/server/events/Events.ts"
import { PresentedToken } from "../../../src/server/identity/PresentedToken.ts"
import { TokenVerifier } from "../../../src/server/identity/TokenVerifier.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Metrics } from "../../../src/server/metrics/Metrics.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { makeAdmin, makeAdminRecorder } from "../FakeAdmin.ts"
import { accountWith, as, change, noWait, withKey } from "./Accounts.ts"

const unasked = Effect.die("nobody asks")

const live = GuardedServices.layer.pipe(
  Layer.provide([ClusterLocks.layer, AccessAdmin.layer, Layer.effect(Events, makeEvents(new EventLog(10, 0)))]),
  Layer.provide([
    Layer.sync(ClusterAdmin, () => makeAdmin(makeAdminRecorder())),
    Layer.succeed(ClusterStatus, { age: unasked, status: unasked, unready: unasked, downgradeTarget: unasked }),
    Layer.succeed(DashboardOverview, { view: unasked, overview: unasked, viewPast: unasked, overviewPast: unasked }),
    Layer.succeed(Metrics, { scrape: unasked })
  ]),
  Layer.provideMerge(Guard.layer),
  Layer.provide(serverDefaults),
  Layer.provideMerge(MemoryNode.layer),
  Layer.provide(SecureRandom.layerWebCrypto)
)

type Line = Readonly<Record<string, unknown>>

/** Runs the effect, and returns the lines that the node logged. */
const linesOf = <E, R>(work: Effect.Effect<unknown, E, R>, least: "Info" | "Error" | "None" = "Info") => {
  const lines: Array<Line> = []
  const logger = Logger.make(({ fiber, message }) => {
    lines.push({ message: String(message), ...fiber.getRef(References.CurrentLogAnnotations) })
  })
  return Effect.as(Effect.andThen(work, Effect.yieldNow), lines).pipe(
    Effect.provide(Layer.provideMerge(live, Logger.layer([logger]))),
    Effect.provideService(References.MinimumLogLevel, least)
  )
}

const from = "10.0.0.7"
const ann: Caller = { ...withKey("ann-with-a-long-hash"), from }
const byAnn = { account: "ann", key: "ann-with", from }
const annOf = (...may: ReadonlyArray<string>) =>
  Effect.andThen(
    change({ _tag: "MakeKey", account: "ann", may, hash: ann.key!, endsAt: null }),
    change({ _tag: "Close" })
  )

describe("The audit log", () => {
  it.effect("the audit log names the issuer and subject of an identity token, and never contains the token", () =>
    Effect.gen(function*() {
      const identity = { issuer: "kubernetes", subject: "system:serviceaccount:ops:ann" }
      const verified = { _tag: "Verified", ...identity, expiresAt: 1e12, signingKey: { isWithdrawn: false } } as const
      const caller: Caller = { ...ann, key: null, token: new PresentedToken("eyJ.secret.token") }
      const lines = yield* linesOf(Effect.gen(function*() {
        const put = [{ account: "ann", may: ["operate"], identities: [identity] }]
        yield* change({ _tag: "ApplyAccounts", put, remove: [], ifChanges: 0 })
        yield* (yield* Guard).catchUpFor(caller)
        yield* as(caller)((yield* ClusterAdmin).takeSnapshot)
        yield* Effect.flip(as(caller)((yield* AccessAdmin).applyAccounts({ accounts: [] })))
      })).pipe(Effect.provideService(TokenVerifier, { issuers: [], verify: () => Effect.succeed(verified) }))
      assert.deepStrictEqual(
        lines.map(({ account, does, issuer, outcome, subject }) => ({ does, outcome, account, issuer, subject })),
        [
          { does: "takeSnapshot", outcome: "done", account: "ann", ...identity },
          { does: "applyAccounts", outcome: "Forbidden", account: "ann", ...identity }
        ]
      )
      assert.notInclude(JSON.stringify(lines), "secret")
    }))

  it.effect("the audit log has one entry for each privileged operation, and none for reads", () =>
    Effect.gen(function*() {
      const secrets: Array<string> = []
      const lines = yield* linesOf(Effect.gen(function*() {
        yield* annOf("admin")
        yield* accountWith("worker", "acquire:jobs/*")
        const [access, admin, locks] = [yield* AccessAdmin, yield* ClusterAdmin, yield* Locks]
        const { token } = yield* as(withKey("worker"))(locks.acquire("jobs/a", { ...noWait, ttlMs: 60_000, label: "" }))
        yield* as(ann)(Effect.gen(function*() {
          secrets.push((yield* access.makeKey({ account: "bob", may: ["look:*"] })).key)
          const free = { token, withinMs: 0, reason: "stuck", label: "", scope: "lock" } as const
          yield* locks.free("jobs/a", { ...free, dryRun: true })
          yield* locks.free("jobs/a", free)
          yield* Stream.runDrain(yield* admin.downloadSnapshot)
          yield* admin.removeMember(NodeId.make("node3"))
          yield* Effect.flip(admin.removeMember(NodeId.make("last-voter")))
          yield* Effect.all([
            access.accounts,
            access.accessLog,
            access.authenticationStatus.pipe(Effect.ignoreCause),
            admin.members
          ])
        }))
      }))
      const [made, freed, downloaded, removed, refused, ...others] = lines
      assert.deepStrictEqual(others, [])
      for (const line of lines) assert.include(line, { message: "Audit", ...byAnn })
      assert.deepInclude(made, { does: "makeKey", outcome: "done" })
      assert.deepInclude(made?.["to"], { account: "bob", may: ["look:*"] })
      assert.deepInclude(freed, { does: "free", outcome: "done" })
      assert.deepInclude(freed?.["to"], { lock: "jobs/a", reason: "stuck" })
      assert.deepInclude(downloaded, { does: "downloadSnapshot", outcome: "begun" })
      assert.deepInclude(removed, { does: "removeMember", to: { nodeId: "node3" }, outcome: "done" })
      assert.deepInclude(refused, { does: "removeMember", outcome: "ChangeRefused", reason: "Refused: last-voter." })
      assert.notInclude(JSON.stringify(lines), secrets[0]!)
    }))

  it.effect("the audit log records an acquire that force-releases a lock and waits for it", () =>
    Effect.gen(function*() {
      const lines = yield* linesOf(Effect.gen(function*() {
        yield* annOf("free:jobs/*")
        const locks = yield* Locks
        const inSession = {
          ...locks.sessionOf((yield* as(ann)(locks.openSession({ ttlMs: 9_000, label: "" }))).session, ann)
        }
        const asked = { _tag: "Acquire", lock: "jobs/a", ...noWait } as const
        for (const more of [{}, { takeBackMs: 5_000 }, { takeBackMs: 5_000, waitMs: 1 }]) {
          locks.perform({ ...asked, ...more }, { ...inSession, seqDone: undefined, caller: ann }, () => {})
        }
      }))
      const to = { lock: "jobs/a", takeBackMs: 5_000 }
      assert.deepStrictEqual(lines, [{ message: "Audit", does: "Acquire", to, outcome: "begun", ...byAnn }])
    }))

  it.effect("the audit log records a forget, whose prefix must lie within the caller's `free` permission", () =>
    Effect.gen(function*() {
      const [done, denied] = yield* linesOf(Effect.gen(function*() {
        yield* annOf("free:jobs/*", "free:job", "acquire:*")
        const locks = yield* Locks
        yield* as(ann)(locks.forget("jobs/", { byPrefix: true }))
        yield* Effect.flip(as(ann)(locks.forget("job", { byPrefix: true })))
      }))
      const to = { lock: "jobs/", byPrefix: true, forgotten: 0 }
      assert.deepStrictEqual(done, { message: "Audit", does: "forget", to, outcome: "done", ...byAnn })
      assert.deepInclude(denied!, { does: "forget", to: { lock: "job*" }, outcome: "Forbidden" })
    }))

  it.effect("the audit log records a denial with the requested lock name", () =>
    Effect.gen(function*() {
      const [line] = yield* linesOf(Effect.gen(function*() {
        yield* annOf("look:jobs/*")
        yield* Effect.flip(as(ann)((yield* Locks).get("deploy/prod", "stale")))
      }))
      assert.deepInclude(line, {
        message: "Denied a request",
        does: "get",
        outcome: "Forbidden",
        right: "look",
        ...byAnn
      })
      assert.deepInclude(line, { to: { lock: "deploy/prod" } })
    }))

  it.effect("audit records are still logged when the log level is `error`, but not when it is `none`", () =>
    Effect.gen(function*() {
      const work = Effect.gen(function*() {
        yield* annOf("operate")
        yield* as(ann)((yield* ClusterAdmin).takeSnapshot)
        yield* Effect.flip(as({ ...noCredentials, from })((yield* ClusterAdmin).takeSnapshot))
      })
      assert.lengthOf(yield* linesOf(work, "Error"), 2)
      assert.lengthOf(yield* linesOf(work, "None"), 0)
    }))
})
