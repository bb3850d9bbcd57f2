/** Tests the list of held locks, which `auth enable` checks before it locks out their holders. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import { locksHeld } from "../../../src/cli/requests/AccessRequests.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { post, send } from "../../ports/http/RawHttp.ts"
import * as RpcTestServer from "../../ports/rpc/RpcTestServer.ts"

const smallPages = Layer.succeed(Limits, { ...defaults, pageLengthDefault: 3, pageLengthMax: 3 })

it.live("locksHeld lists the locks of every page, also if the node allows only small pages", () =>
  Effect.gen(function*() {
    const httpPort = yield* HttpTestServer.port
    const names = ["a", "b", "c", "d", "e", "f", "g"]
    for (const name of names) yield* send(httpPort, post(`/v1/locks/${name}/acquire`, { ttlMs: 600_000 }))
    const members = [{ ...HttpTestServer.status.members[0]!, http: `127.0.0.1:${httpPort}` }]
    const held = Effect.flatMap(RpcTestServer.port, (port) => locksHeld(Option.some(`127.0.0.1:${port}`), () => true))
    assert.deepStrictEqual(yield* Effect.provide(held, RpcTestServer.layer({ says: { members } })), names)
  }).pipe(Effect.provide(HttpTestServer.layer({ locks: Layer.merge(ClusterLocks.layer, smallPages) }))))
