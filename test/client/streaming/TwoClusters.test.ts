/** A client whose addresses reach two clusters starts no acquire, and no leader's address leads it into another one. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Redacted, Stream } from "effect"
import { SessionId } from "../../../src/api/FieldSchemas.ts"
import type { Operation, Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { LeaseClock, MachineUptime } from "../../../src/client/LeaseClock.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import type { NetworkTransport } from "../../../src/client/transport/NetworkTransport.ts"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const holderOf = Effect.fnUntraced(
  function*(node2: string | undefined, nodes: ScriptedNodes = new ScriptedNodes(), spare: boolean = true) {
    nodes.clusterIds.set("node1", "c1")
    if (node2 !== undefined) nodes.clusterIds.set("node2", node2)
    const client = yield* nodes.client(["node1", "node2"], { nodesOrdered: true, spare })
    const lock = yield* client.acquire("a")
    yield* pass(15_000)
    const acquire = Effect.match(client.acquire("b"), { onSuccess: () => "granted", onFailure: String })
    return { acquire, client, lock, nodes }
  }
)

const conflict = /^Unavailable.*different clusters.*node\d is in cluster c\d, and node\d is in cluster c\d$/

describe("A client with two addresses", () => {
  it.effect("if its spare reaches another cluster, new acquires fail until that ends, and its lock is kept", () =>
    Effect.gen(function*() {
      const { acquire, lock, nodes } = yield* holderOf("c2")
      assert.match(yield* acquire, conflict)
      nodes.clusterIds.set("node2", "c1")
      nodes.announce()
      yield* pass(50)
      assert.deepStrictEqual([yield* acquire, lock.signal.aborted, nodes.logs.length], ["granted", false, 1])
    }))

  it.effect("after a switch to another cluster, new acquires fail for as long as the first address responds", () =>
    Effect.gen(function*() {
      const { acquire, nodes } = yield* holderOf("c2", undefined, false)
      nodes.faults.set("node1", "slow")
      yield* pass(5_000)
      assert.match(yield* acquire, conflict)
      const { dials } = nodes
      yield* pass(3_000)
      assert.isAtMost(nodes.dials - dials, 3)
      nodes.faults.set("node1", "frozen")
      yield* pass(3_050)
      assert.strictEqual(yield* acquire, "granted")
    }))

  it.effect("an earlier wait that is granted during the conflict fails, and releases its grant", () =>
    Effect.gen(function*() {
      const { client, nodes } = yield* holderOf("c1")
      const waiting = yield* Effect.forkChild(Effect.flip(client.acquire("busy")))
      yield* pass(50)
      nodes.clusterIds.set("node2", "c2")
      nodes.announce()
      yield* pass(50)
      const { messages, push } = [...nodes.peers].find(({ nodeId }) => nodeId === nodes.active)!
      const forLock = () => messages.flat().filter(({ name }) => name === "busy")
      push({ id: forLock()[0]!.id, status: 200, token: 9, expiresInMs: 5_000 })
      yield* pass(50)
      assert.match(String(yield* Fiber.join(waiting)), conflict)
      assert.deepStrictEqual(forLock().map(({ op }) => op), ["acquire", "release"])
    }))

  it.effect("a node without a leader does not count", () =>
    Effect.gen(function*() {
      const leaderless = new ScriptedNodes()
      leaderless.leaderless.add("node2")
      const { acquire, nodes } = yield* holderOf("c2", leaderless)
      assert.deepStrictEqual([nodes.connected.length, yield* acquire], [2, "granted"])
    }))

  it.effect.each(["c1", undefined])(
    "the cluster IDs c1 and %s, and a restore of both nodes, are no conflict",
    (node2) =>
      Effect.gen(function*() {
        const { acquire, nodes } = yield* holderOf(node2)
        nodes.clusterIds.set("node1", "c2").set("node2", "c2")
        for (const { close } of nodes.peers) close()
        yield* pass(15_000)
        assert.deepStrictEqual([nodes.connected.length, yield* acquire, nodes.logs], [2, "granted", []])
      })
  )
})

const session = SessionId.make(Redacted.make("s".repeat(22)))

const respond = ({ _tag, id }: Operation): Outcome => {
  if (_tag === "OpenSession") return { _tag: "SessionOpened", id, session }
  if (_tag === "Acquire") return { _tag: "Granted", id, token: id, expiresInMs: 15_000 }
  if (_tag === "Release") return { _tag: "Released", id }
  return _tag === "EndSession" ? { _tag: "SessionEnded", id } : { _tag: "Pong", id }
}

describe("An RPC client behind a tunnel", () => {
  it.effect.each([["own", "leader"], ["other", "tunnel"]] as const)(
    "if the leader's address leads to cluster %j, the acquires go to the %s",
    ([clusterId, expected]) =>
      Effect.gen(function*() {
        const servers: Array<string> = []
        const transport: NetworkTransport = {
          nodes: ["tunnel"],
          capabilities: { canStream: true, canFallBack: false, keepsSpare: true },
          followsLeader: true,
          watch: () => Stream.never,
          connect: Effect.fnUntraced(function*(address, onOutcomes) {
            const state: Outcome = {
              _tag: "Leader",
              address: "leader",
              clusterId: address === "tunnel" ? "own" : clusterId
            }
            // The state arrives after the connection has opened.
            yield* Effect.forkScoped(Effect.delay(Effect.sync(() => onOutcomes([state])), 10))
            const serve = (operations: ReadonlyArray<Operation>) => {
              if (operations.some(({ _tag }) => _tag === "Acquire")) servers.push(address)
              onOutcomes(operations.map(respond))
            }
            return {
              address,
              ended: Effect.never,
              send: (groups) => Effect.sync(() => serve(groups.flatMap(({ operations }) => operations)))
            }
          })
        }
        const client = Context.get(
          yield* Layer.build(
            LockClient.layer({}).pipe(
              Layer.provide([Layer.succeed(ClientTransport, transport), LeaseClock.layer]),
              Layer.provide(Layer.succeed(MachineUptime, () => 0))
            )
          ),
          LockClient
        )
        yield* Effect.replicateEffect(Effect.andThen(Effect.scoped(client.acquire("a")), pass(500)), 8)
        assert.deepStrictEqual([...new Set(servers.slice(3))], [expected])
      })
  )
})
