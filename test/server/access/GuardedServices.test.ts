/** Tests the permission check and the audit entry of each operation that involves no lock. */
import { assert, expect, it, vi } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { Permissions } from "../../../src/access/Permissions.ts"
import { CurrentClientMemory } from "../../../src/net/ClientMemory.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as GuardedServices from "../../../src/server/access/GuardedServices.ts"
import { Clients } from "../../../src/server/clients/Clients.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { DashboardOverview } from "../../../src/server/cluster/DashboardOverview.ts"
import { Events, type WatcherAccess } from "../../../src/server/events/Events.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Metrics } from "../../../src/server/metrics/Metrics.ts"
import { stub } from "../../support/Stub.ts"
import { denial, makeGuard } from "./ScriptedGuard.ts"

const services = [ClusterAdmin, ClusterStatus, DashboardOverview, AccessAdmin, Metrics, Clients]

/** Guards services that have only this operation, on a node whose access table is not confirmed. */
const setUp = Effect.fnUntraced(function*(name: string, operation: unknown) {
  const scripted = makeGuard()
  scripted.guard.isConfirmed.mockReturnValue(false)
  const inner = new Map<string, unknown>([[Guard.key, scripted.guard], [CurrentClientMemory.key, null]])
  for (const { key } of [...services, Events, Locks, RaftNode]) inner.set(key, { [name]: operation })
  const context = yield* Layer.build(GuardedServices.layer).pipe(
    Effect.provide(Context.makeUnsafe<Layer.Services<typeof GuardedServices.layer>>(inner))
  )
  // `ClusterStatus` passes unknown members through.
  const members = services.map(({ key }) => context.mapUnsafe.get(key)[name])
  return { ...scripted, guarded: members.find((member) => member !== undefined && member !== operation) }
})

const localReads = ["members", "status", "downgradeTarget", "view", "overview", "viewPast", "overviewPast", "scrape"]

it.effect.each([
  ...[...localReads, "whoAmI", "accounts", "authenticationStatus", "accessLog"].map((name) => ({
    name,
    isLocal: true,
    audit: []
  })),
  { name: "takeSnapshot", isLocal: true, audit: ["done"] },
  { name: "downloadSnapshot", isLocal: true, audit: ["begun"] },
  { name: "closeAccess", isLocal: false, audit: ["done"] },
  { name: "openAccess", isLocal: false, audit: ["done"] }
])(
  "$name requires its permission, and works without the leader: $isLocal",
  ({ audit, isLocal, name }) =>
    Effect.gen(function*() {
      const { audited, checks, denied, guarded } = yield* setUp(name, Effect.succeed(Stream.empty))
      const run: Effect.Effect<object, Error> = guarded
      yield* run
      expect(checks).toEqual(isLocal ? [name] : ["confirmation", name])
      denied.add(name)
      assert.strictEqual(yield* Effect.flip(run), denial)
      expect(audited()).toEqual(audit.map((outcome) => ({ does: name, to: {}, outcome })))
    })
)

it.effect.each([
  { name: "addMember", args: [{ nodeId: "n4" }], to: { nodeId: "n4" } },
  { name: "init", args: [0], result: { outcome: "created" }, to: { outcome: "created" } },
  { name: "removeMember", args: ["n4"], to: { nodeId: "n4" } },
  { name: "transferLeadership", args: [{}], result: { leaderId: "n2" }, to: { nodeId: "n2" } },
  { name: "transferLeadership", args: [{ to: "n3" }], to: { nodeId: "n3" } },
  { name: "applyAccounts", args: [{}], result: { changes: [] }, to: { dryRun: false, prune: false, changes: [] } },
  { name: "applyAccounts", args: [{ dryRun: true, prune: true }], to: { dryRun: true, prune: true } },
  { name: "makeKey", args: [{ account: "a" }], result: { id: "1", key: "secret" }, to: { account: "a", id: "1" } },
  { name: "setRights", args: [{ account: "a" }], to: { account: "a" } },
  { name: "revoke", args: ["a", "1", true], to: { account: "a", id: "1", now: true } }
])(
  "$name requires a confirmed permission, and is audited with $to",
  ({ args, name, result, to }) =>
    Effect.gen(function*() {
      const { audited, checks, guarded } = yield* setUp(name, () => Effect.succeed(result))
      yield* guarded(...args) as Effect.Effect<unknown>
      expect([checks, audited()]).toEqual([["confirmation", name], [{ does: name, to, outcome: "done" }]])
    })
)

it.effect.each(["losses", "viewLosses"])(
  "%s requires permission for the name, the prefix or all locks",
  (name) =>
    Effect.gen(function*() {
      const { checks, guarded } = yield* setUp(name, () => Effect.void)
      for (const filter of [{ name: "a", prefix: "b" }, { prefix: "b" }, {}]) {
        yield* guarded(filter) as Effect.Effect<void>
      }
      expect(checks).toEqual([`${name} a`, `${name} b*`, `${name} *`])
    })
)

it.effect("A watch works without the leader, and its scopes follow the caller's permissions", () =>
  Effect.gen(function*() {
    const { checks, guard, watches } = makeGuard([])
    guard.isConfirmed.mockReturnValue(false)
    const watch = vi.fn((_options: object, _access: WatcherAccess) => Effect.void)
    const events = GuardedServices.guardEvents(stub(guard), () => new AccessTable(), stub({ watch }))
    yield* Effect.asVoid(events.watch(stub({ prefix: "a" })))
    const { scopes, untilDenied } = watch.mock.lastCall![1]
    yield* Effect.forkChild(untilDenied, { startImmediately: true })
    expect([checks, [...watches.keys()], scopes()]).toEqual([["watch a*"], ["watch a*"], []])
    guard.permissionsOf.mockReturnValue(new Permissions(["look:a1", "look:b"]))
    expect(scopes()).toEqual(["a1"])
    assert.strictEqual(scopes(), scopes())
    guard.permissionsOf.mockReturnValue(null)
    expect(scopes()).toEqual(["a*"])
  }))
