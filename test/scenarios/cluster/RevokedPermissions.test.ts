/**
 * Tests that a request is not executed if its caller has lost the permission in the meantime.
 */
import { assert, describe } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { allowed } from "../../../src/server/access/AuthorizationGuard.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { accountWith, as, change, noWait, operator, tagOf, withKey } from "../../server/access/Accounts.ts"
import { clusterTest, during, makeCluster, pass, wanted } from "./Cluster.ts"
import { portsOf } from "./GuardedNode.ts"

const worker = withKey("worker")

/** A cluster with an account, as that account's client sees it through a follower. */
const secured = Effect.gen(function*() {
  const cluster = yield* makeCluster(3)
  const leader = yield* cluster.elect
  const [at, other] = cluster.others(leader) as [NodeId, NodeId]
  const leading = Effect.provideService(RaftNode, cluster.at(leader).node)
  yield* during(leading(accountWith("worker", "admin")))
  yield* pass(100)
  const ports = yield* portsOf(cluster.at(at))
  yield* during(ports.guard.catchUpFor(worker))
  return {
    cut: cluster.network.hold(at, leader),
    lost: cluster.network.partition(at, leader),
    repair: cluster.network.repair(at, leader),
    crash: cluster.crash(at),
    lose: during(leading(change({ _tag: "SetRights", account: "worker", may: ["look:*"] }))),
    revoke: during(leading(change({ _tag: "Revoke", account: "worker", key: null }))),
    node: cluster.at(at).node,
    ...ports,
    elsewhere: (yield* portsOf(cluster.at(other))).locks
  }
})

describe("A revoked permission", () => {
  clusterTest("a wait names the credentials although its follower has not applied the revocation yet", function*() {
    const { locks, revoke } = yield* secured
    yield* during(as(operator)(locks.acquire("jobs/a", wanted)))
    const wait = yield* Effect.forkChild(as(worker)(Effect.flip(locks.acquire("jobs/a", { ...wanted, waitMs: 9_000 }))))
    yield* pass(110)
    yield* revoke
    assert.deepInclude<object>(yield* during(Fiber.join(wait)), { _tag: "SessionExpired", unauthenticated: true })
  })

  clusterTest("an acquire that is delayed on its way to the leader fails if its permission is revoked", function*() {
    const { cut, locks, lose, repair } = yield* secured
    yield* cut
    const acquired = yield* Effect.forkChild(as(worker)(tagOf(locks.acquire("jobs/a", wanted))))
    yield* pass(10)
    yield* lose
    yield* pass(600)
    yield* repair
    assert.strictEqual(yield* during(Fiber.join(acquired)), "Forbidden")
    yield* pass(1_000)
    assert.deepStrictEqual((yield* during(as(worker)(locks.get("jobs/a", "linearizable")))).holders, [])
  })

  clusterTest("a retried request changes nothing if its permission was revoked in the meantime", function*() {
    const { cut, guard, lose, lost, node, repair } = yield* secured
    const makeKey = node.changeAccess((request) => (
      {
        _tag: "MakeKey",
        account: "thief",
        may: ["admin"],
        hash: "thief",
        endsAt: null,
        request,
        by: "worker",
        from: ""
      }
    ))
    yield* cut
    const made = yield* Effect.forkChild(as(worker)(tagOf(allowed(guard, "makeKey", undefined, makeKey))))
    yield* pass(10)
    yield* lost
    yield* repair
    yield* lose
    assert.strictEqual(yield* during(Fiber.join(made)), "Forbidden")
    yield* pass(3_000)
    assert.isUndefined(node.access().account("thief"))
  })

  clusterTest("a wait that is resumed on another node fails if its permission was revoked", function*() {
    const { crash, elsewhere, locks, lose } = yield* secured
    const { session: other } = yield* during(as(operator)(locks.openSession({ ttlMs: 60_000, label: "" })))
    const { token } = yield* during(as(operator)(locks.acquire("jobs/a", { ...noWait, session: other })))
    const { session } = yield* during(as(worker)(locks.openSession({ ttlMs: 60_000, label: "" })))
    const waits = { _tag: "Acquire", lock: "jobs/a", ...noWait, waitMs: 60_000 } as const
    const answers: Array<string> = []
    const ask = ({ perform, sessionOf }: Locks["Service"]) =>
      perform(
        waits,
        { ...sessionOf(session, worker), caller: worker, seqDone: undefined },
        ({ _tag }) => answers.push(_tag)
      )
    ask(locks)
    yield* pass(100)
    yield* crash
    yield* lose
    yield* pass(100)
    ask(elsewhere)
    yield* pass(100)
    yield* during(as(operator)(SessionApi.release(elsewhere, "jobs/a", { session: other, token })))
    assert.deepStrictEqual(answers, ["Forbidden"])
    assert.deepStrictEqual((yield* during(as(operator)(elsewhere.get("jobs/a", "linearizable")))).holders, [])
  })
})
