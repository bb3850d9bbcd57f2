/** How a node binds a verified token to an account while its access table may be behind the leader's. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { PresentedToken } from "../../../src/server/identity/PresentedToken.ts"
import type { TokenVerifier } from "../../../src/server/identity/TokenVerifier.ts"

const pod = { issuer: "kubernetes", subject: "pod" }

const verifier: TokenVerifier["Service"] = {
  issuers: [],
  verify: () => Effect.succeed({ _tag: "Verified", ...pod, expiresAt: 60_000, signingKey: { isWithdrawn: false } })
}

it.effect("A token whose mapping arrives while the node catches up is accepted, and the next needs no catch-up", () =>
  Effect.gen(function*() {
    const table = new AccessTable()
    const put = [{ account: "worker", may: ["see"], identities: [pod] }]
    let catchUps = 0
    const catchUp = Effect.sync(() => {
      catchUps += 1
      table.apply({ _tag: "ApplyAccounts", request: "n/b/1", by: "ann", from: "", put, remove: [], ifChanges: 0 }, 0)
    })
    for (const token of [new PresentedToken("first"), new PresentedToken("second")]) {
      yield* token.verify(verifier, () => table, catchUp)
      assert.strictEqual(token.account, "worker")
      assert.strictEqual(token.resolve(table, 0), table.account("worker"))
    }
    assert.strictEqual(catchUps, 1)
  }))
