/**
 * Checks every operation on every port with each kind of key, with authentication enabled. A denial must reveal no
 * lock, label, address or member. The list of operations comes from the ports' types.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as Dashboard from "../../../src/ports/http/Dashboard.ts"
import * as ProblemPages from "../../../src/ports/http/ProblemPages.ts"
import * as TutorialRoute from "../../../src/ports/http/TutorialRoute.ts"
import { type Operation, required } from "../../../src/server/access/RequiredPermissions.ts"
import { overEtcd } from "./OverEtcd.ts"
import { overHttp } from "./OverHttp.ts"
import { overRedis } from "./OverRedis.ts"
import { overRpc } from "./OverRpc.ts"
import { overConversations } from "./OverStreams.ts"
import { overWebSocket } from "./OverWebSocket.ts"
import { kinds, type Probe, type Result, SecuredNode } from "./SecuredNode.ts"

const ports = {
  "HTTP": overHttp,
  "client RPC": overRpc,
  "conversations": overConversations,
  "the streaming API": overWebSocket,
  "Redis": overRedis,
  "etcd": overEtcd
}

const expected = (kind: string, does: Operation | null): Result["refusal"] => {
  if (does === null || kind === "the right key") return null
  return kind === "a key without the right" ? "Forbidden" : "Unauthenticated"
}

/** The strings that a response must not contain. An account may see the members, and the locks that it may read. */
const secretsFor = (
  { at, session }: SecuredNode["Service"],
  kind: string,
  does: Operation | null
): ReadonlyArray<string> => {
  if (kind === "a key without the right") return ["unseen", session]
  if (kind !== "the right key") return ["unseen", session, "solo", at.raft, at.rpc, at.http]
  return does !== null && ["look", "acquire", "free"].includes(required[does]) ? [session, "unseen-lock"] : [session]
}

const leakedSecrets = (node: SecuredNode["Service"], kind: string, does: Operation | null, said: string) =>
  secretsFor(node, kind, does).filter((secret) => said.includes(secret))

layer(SecuredNode.layer, { excludeTestServices: true, timeout: 60_000 })("Authorization on every port", (it) => {
  for (const [port, probesOf] of Object.entries(ports)) {
    for (const [kind, keyFor] of Object.entries(kinds)) {
      it.effect(`over ${port}, a caller with ${kind} gets only what it is allowed, and no secrets`, () =>
        Effect.gen(function*() {
          const node = yield* SecuredNode
          const ask = Effect.fnUntraced(function*([name, { ask, does }]: readonly [string, Probe]) {
            const key = keyFor(node, does === null ? "known" : required[does])
            if (key === undefined) return []
            const { refusal, said } = yield* ask(key)
            return [[name, refusal, leakedSecrets(node, kind, does, said), expected(kind, does)] as const]
          })
          // Unknown keys are looked up only ten times per second, with one query for all waiting requests.
          const concurrency = kind === "the right key" ? 1 : "unbounded"
          const answers = (yield* Effect.forEach(Object.entries(probesOf(node)), ask, { concurrency })).flat()
          assert.isAbove(answers.length, 3)
          assert.deepStrictEqual(
            answers.map(([name, refusal, told]) => [name, refusal, told]),
            answers.map(([name, , , refusal]) => [name, refusal, []])
          )
        }))
    }
  }

  it.effect("pages and invalid requests reveal no secrets", () =>
    Effect.gen(function*() {
      const node = yield* SecuredNode
      const paths = [...Dashboard.routes, TutorialRoute.route, ProblemPages.route].map(({ path }) =>
        path.replace(":file", "main.js").replace(":slug", "forbidden")
      )
      const wrong = [
        "/openapi.json",
        "/v1/locks?limit=0",
        "/v1/locks/jobs%2Fa/nothing",
        "/cluster",
        "/v1/events?words=9"
      ]
      for (const path of [...paths, ...wrong]) {
        const answer = yield* Effect.promise(() => fetch(`http://${node.at.http}${path}`))
        const said = JSON.stringify([...answer.headers]) + (yield* Effect.promise(() => answer.text()))
        assert.deepStrictEqual([path, leakedSecrets(node, "no key", null, said)], [path, []])
      }
    }))

  it.effect("an account's session still holds its lock after all requests by other callers", () =>
    Effect.gen(function*() {
      // All earlier requests targeted this session and its lock.
      const { operator } = yield* SecuredNode
      const { holders } = yield* operator.locks.getNamed({ query: { name: "jobs/a", consistency: "linearizable" } })
      assert.deepStrictEqual(holders.map(({ account, token }) => [account, token]), [["unseen-account", 1]])
    }))

  it.effect("the cluster key can disable authentication", () =>
    Effect.gen(function*() {
      const { operator } = yield* SecuredNode
      assert.deepStrictEqual(yield* operator.access.open(), { closed: false })
    }))

  it.effect("every operation in the permission table has been tested", () =>
    Effect.map(SecuredNode, (node) => {
      const asked = new Set(Object.values(ports).flatMap((of) => Object.values(of(node)).map(({ does }) => does)))
      // These are not available over HTTP or RPC.
      const inside = ["SetValue", "holders", "Transact", "TransactBatch", "keys", "KeyTxn", "readKeys"]
      const unasked = Object.keys(required).filter((operation) => !asked.has(operation as Operation))
      assert.sameMembers(unasked, inside)
    }))
})
