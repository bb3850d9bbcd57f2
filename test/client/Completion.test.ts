/** The completion of a run key under faults, with the real lock table. The TTL is 15 s. */
import { describe, expect, it } from "@effect/vitest"
import { overloaded } from "../../src/api/OverloadLimits.ts"
import { InvalidRequest, OutcomeUnknown } from "../../src/api/Problems.ts"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequestParams.ts"
import { makeManualEngine } from "./ManualEngine.ts"

const keyed = { params: { runKey: "key" } }

/** A client whose work has just returned. */
const completing = (options: Partial<AcquireRequest> = {}) => {
  const client = makeManualEngine()
  const acquire = client.acquire("job", { ...keyed, ...options })
  client.settle()
  const results: Array<unknown> = []
  acquire.lock!.beginWork()
  acquire.lock!.complete((error) => results.push(error && (error.cause as { readonly _tag: string })._tag))
  const isComplete = () => {
    const next = client.acquire("job", { ...keyed, waitMillis: null })
    client.settle()
    return String(next.error) === "AlreadyDone"
  }
  /** Runs the client and the cluster, but fails each completion without applying it. */
  const runRejecting = (millis: number) => {
    for (let left = millis; left > 0; left -= 250) {
      client.pass(250)
      client.wake()
      client.calls.tick()
      for (const sent of client.take()) {
        if ("complete" in sent.operation) client.reject(sent, new OutcomeUnknown({}))
        else client.perform(sent)
      }
      client.deliver()
    }
  }
  return { client, isComplete, lock: acquire.lock!, results, runRejecting }
}

describe("A completion", () => {
  it("takes one request", () => {
    const { client, results } = completing()
    const sent = client.take()
    sent.forEach(client.perform)
    client.deliver()
    expect([sent.length, results, client.take()]).toEqual([1, [null], []])
  })

  it("succeeds after an outage that outlasts the lease", () => {
    const { client, isComplete, results } = completing()
    client.outage(50_000)
    client.settle()
    expect([results, isComplete()]).toEqual([[null], true])
  })

  it("succeeds although the client closes meanwhile", () => {
    const { client, results } = completing()
    client.close()
    client.settle()
    expect(results).toEqual([null])
  })

  it.each([{}, { progressMillis: 1_000 }])("keeps the lock with %j for 60 s, and then releases it", (options) => {
    const { client, isComplete, results, runRejecting } = completing(options)
    runRejecting(59_750)
    expect([results, client.holders("job").length]).toEqual([[], 1])
    runRejecting(500)
    expect([results, client.holders("job"), isComplete()]).toEqual([["OutcomeUnknown"], [], false])
  })

  it.each([[true, null], [false, "NotHolder"]])(
    "reports its true outcome after the end of its session (applied: %s)",
    (isApplied, result) => {
      const { client, isComplete, lock, results } = completing()
      const sent = client.take()
      if (isApplied) sent.forEach(client.perform)
      client.perform({ group: sent[0]!.group, operation: { _tag: "EndSession", id: 0 } })
      client.dropResponses()
      lock.grant.session.expired()
      client.settle()
      expect([results, isComplete()]).toEqual([[result], isApplied])
    }
  )

  it("is not confirmed by a response without `completed`", () => {
    const { client, results } = completing()
    client.calls.receive(client.take().map(({ operation: { id } }) => ({ _tag: "Released", id })))
    expect(results).toEqual([undefined])
  })
})

it.each([
  ["NodeTooOld", new InvalidRequest({ field: "runKey", detail: "`runKey` is not a field of this request." })],
  ["Overloaded", overloaded("run-keys", "No room.")]
])("An acquire with a run key fails with %s without a retry", (error, problem) => {
  const client = makeManualEngine()
  const acquire = client.acquire("job", keyed)
  client.take().forEach(client.perform)
  client.deliver()
  for (const sent of client.take()) client.reject(sent, problem)
  expect(acquire.error).toBe(error)
})
