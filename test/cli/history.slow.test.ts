/** `holdfast history` against a real node, with and without `--at`. */
import { assert, layer } from "@effect/vitest"
import { Deferred, Effect, Option } from "effect"
import { parseAddress } from "../../src/api/Address.ts"
import { watchEvents, type WatchUpdate } from "../../src/client/RpcWatch.ts"
import { json, post, send } from "../ports/http/RawHttp.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast history", (it) => {
  const call = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast("history", ...args, `--nodes=${rpc}`))

  it.effect("history shows current and past holders, and filters them with --at", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const postTo = (target: string, body: object) =>
        Effect.map(send(Number(http.split(":")[1]), post(`/v1/locks/jobs%2Fa${target}`, body)), json)
      const { session, token } = yield* postTo("/acquire", { ttlMs: 5000, label: "ann" })
      yield* postTo("/release", { session, token })
      yield* postTo("/acquire", { ttlMs: 5000, label: "bob", owner: "x" })
      const { stdout } = yield* call("jobs/a")
      const [header, present, past] = stdout.split("\n")
      assert.match(header ?? "", /^token +holder +mode +granted +ended +held +status$/)
      assert.match(present ?? "", /^2 +bob\/x +exclusive +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d +- +\d+m?s +current$/)
      assert.match(past ?? "", /^1 +ann +exclusive +\d{4}-\d\d-\d\d .* \d+ms +released$/)
      const { history } = JSON.parse((yield* call("jobs/a", "--json")).stdout)
      const { grantedAt } = history[1]
      for (const at of [grantedAt, `${grantedAt.slice(0, "2026-01-31T14:03".length)}Z`]) {
        const during = JSON.parse((yield* call("jobs/a", "--json", "--at", at)).stdout)
        assert.include(during.history.map(({ token }: { readonly token: number }) => token), 1, at)
      }
      assert.include(
        (yield* call("jobs/a", "--at=2001-01-01T00:00")).stdout,
        "No holder is recorded for jobs/a at 2001-01-01T00:00."
      )
      const invalid = yield* call("jobs/a", "--at=tea")
      assert.deepStrictEqual([invalid.code, invalid.stdout], [64, ""])
    }))

  it.effect("history shows a force-release as `freed`", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.RealNode
      const postTo = (target: string, body: object) => send(Number(http.split(":")[1]), post(target, body))
      const nodes = [Option.getOrThrow(parseAddress(rpc))]
      const begun = yield* Deferred.make<void>()
      const reason = yield* Deferred.make<string>()
      const notice = yield* Deferred.make<unknown>()
      const onUpdate = (watched: WatchUpdate) => {
        if (watched.event === "at") return Effect.asVoid(Deferred.succeed(begun, undefined))
        if (watched.event === "notice") return Effect.asVoid(Deferred.succeed(notice, watched.data.by))
        return watched.event === "expired" ? Effect.asVoid(Deferred.succeed(reason, watched.data.reason)) : Effect.void
      }
      yield* Effect.forkChild(watchEvents({ nodes, prefix: "taken", onUpdate }))
      yield* Deferred.await(begun)
      yield* postTo("/v1/locks/taken/acquire", { ttlMs: 5000, label: "ann" })
      yield* postTo("/v1/locks/taken/free", { label: "ops" })
      assert.strictEqual(yield* Deferred.await(notice), "ops")
      yield* postTo("/v1/locks/taken/free", { withinMs: 0 })
      assert.match((yield* call("taken")).stdout, / freed$/)
      const history = yield* send(Number(http.split(":")[1]), { target: "/v1/lock/history?name=taken" })
      assert.nestedPropertyVal(json(history), "history[0].ended", "freed")
      assert.strictEqual(yield* Deferred.await(reason), "freed")
    }))

  it.effect("history reports no holder for a lock that was never held", () =>
    Effect.gen(function*() {
      assert.include((yield* call("other")).stdout, "No holder is recorded for other.")
    }))
})
