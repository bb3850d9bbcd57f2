/** A proxy sends the requests of different clients on one connection. Each is authenticated on its own. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { once } from "node:events"
import { format, hashOf, make } from "../../../src/access/AccessKeyFormat.ts"
import { keyHeader } from "../../../src/api/Authentication.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { change } from "../../server/access/Accounts.ts"
import * as HttpTestServer from "./HttpTestServer.ts"
import { encode, json, open, parse, send } from "./RawHttp.ts"

const [ann, bob] = [make(new Uint8Array(16), null), make(new Uint8Array(16).fill(1), null)]

const node = Layer.effectDiscard(
  Effect.forEach(
    Object.entries({ ann, bob }),
    ([account, key]) =>
      Effect.orDie(change({ _tag: "MakeKey", account, may: ["admin"], hash: hashOf(key), endsAt: null }))
  )
).pipe(Layer.provideMerge(MemoryNode.layer))

const bearer = (key: string) => ({ authorization: `Bearer ${key}` })

it.live("A request never inherits the key of an earlier one, and a revocation applies to the next request", () =>
  Effect.gen(function*() {
    const port = yield* HttpTestServer.port
    const socket = yield* open(port)
    const accountOf = Effect.fnUntraced(function*(headers: Readonly<Record<string, string>>) {
      socket.write(encode({ target: "/access/whoami", headers }))
      const response = parse(String((yield* Effect.promise(() => once(socket, "data")))[0]))
      return response.status === 200 ? json(response)["account"] : response.status
    })
    const guest = yield* accountOf({})
    const [asAnn, asBob, garbled] = [bearer(format(ann)), bearer(format(bob)), bearer(format(ann).replace("AA", "AB"))]
    assert.deepStrictEqual(
      yield* Effect.forEach([asAnn, asAnn, {}, garbled, asBob, { [keyHeader]: format(ann) }, asBob], accountOf),
      ["ann", "ann", guest, guest, "bob", "ann", "bob"]
    )
    assert.strictEqual(yield* accountOf({ ...asBob, "x-forwarded-proto": "http" }), 401)
    assert.strictEqual(yield* accountOf(asBob), "bob")
    const revoked = yield* send(port, { method: "DELETE", target: "/access/accounts/bob?now=true", headers: asAnn })
    assert.strictEqual(revoked.status, 200)
    assert.strictEqual(yield* accountOf(asBob), 401)
  }).pipe(Effect.scoped, Effect.provide(HttpTestServer.layer({ guard: Guard.layer, node }))))
