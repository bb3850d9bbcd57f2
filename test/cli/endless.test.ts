/** A lock that never expires is shown as "never", not as a large number. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { endless } from "../ports/http/FakeLocks.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { holdfast } from "./support/running.ts"

layer(RpcTestServer.layer(), { excludeTestServices: true })("A lock that never expires", (it) => {
  it.effect.each([["locks", endless, "--limit=2"], ["explain", endless]])(
    "a lock that never expires is shown as \"never\" by `holdfast %s`",
    (args) =>
      Effect.gen(function*() {
        const port = yield* RpcTestServer.port
        const { code, stdout } = yield* holdfast(...args, `--nodes=127.0.0.1:${port}`)
        assert.strictEqual(code, 0)
        const lines = stdout.split("\n")
        const at = lines.findIndex((line) => line.includes("expires in"))
        const column = lines[at]!.indexOf("expires in")
        assert.match(lines[at + 1]!.slice(column), /^never /)
      })
  )
})
