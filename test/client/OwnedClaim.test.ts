/**
 * Acquires with the same explicit owner share one attempt and one grant. An owner's grants are sequential, so releasing
 * one implies that all earlier ones have ended.
 */
import { assert, describe, it } from "@effect/vitest"
import type { AcquireFields } from "../../src/api/rpc/StreamProtocol.ts"
import { PerOwnerSerializer } from "../../src/client/engine/PerOwnerSerializer.ts"
import { makeManualEngine } from "./ManualEngine.ts"

describe("PerOwnerSerializer", () => {
  it("PerOwnerSerializer treats all tokens up to the highest released token as released", () => {
    const claim = new PerOwnerSerializer(() => {})
    assert.isFalse(claim.hasReleased(1))
    for (const token of [7, 5]) {
      claim.beginRelease(token)
      claim.endRelease()
      assert.deepStrictEqual([5, 6, 7, 8].map((one) => claim.hasReleased(one)), [true, true, true, false])
    }
  })
})

describe("Acquires with the same owner and parameters", () => {
  const makeClient = (params: AcquireFields = {}) => {
    const client = makeManualEngine()
    const other = client.acquire("a")
    client.settle()
    return { client, other, acquire: () => client.acquire("a", { owner: "me", params }) }
  }

  it("concurrent acquires with the same owner get the same grant, even if one starts later", () => {
    const { acquire, client, other } = makeClient()
    const all = [acquire(), acquire()]
    client.take().forEach(client.perform)
    all.push(acquire())
    other.lock!.release(() => {})
    client.take().forEach(client.perform)
    client.deliver()
    const [token] = client.holders("a")
    assert.isNumber(token)
    assert.deepStrictEqual(all.map(({ lock }) => lock?.token), [token, token, token])
  })

  it("an acquire makes its own attempt if the owner's earlier attempt was rejected before it began", () => {
    const { acquire, client, other } = makeClient({ permits: 2 })
    const first = acquire()
    client.take().forEach(client.perform)
    const second = acquire()
    other.lock!.release(() => {})
    client.settle()
    assert.deepStrictEqual([first.error, second.lock?.state], ["ModeConflict", "held"])
  })
})
