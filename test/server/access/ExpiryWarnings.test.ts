/** Upcoming expiries of the node's certificate and of an account's last key are logged once per stage. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as ExpiryWarnings from "../../../src/server/access/ExpiryWarnings.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { FileStates } from "../../../src/transport/keys/WatchedKeyFiles.ts"
import { makeLogs } from "../../transport/Logs.ts"

const day = 86_400_000
const expiresSoon = "A certificate or access key expires soon: replace it"
const hasExpired = "A certificate or access key has expired: replace it"

it.effect("The expiry of a certificate or an account is logged 30 days, 7 days and 1 day in advance", () => {
  const logs = makeLogs()
  const files = new Map([
    ["certificate", {
      isRefused: false,
      expiry: { what: "certificate", endsAtMillis: 40 * day, overdueAtMillis: 32 * day }
    }],
    ["cluster-key", { isRefused: false, expiry: null }]
  ])
  return Effect.gen(function*() {
    const { changeAccess } = yield* RaftNode
    const make = (account: string, hash: string, endsAt: number | null) =>
      changeAccess((request) =>
        ({ _tag: "MakeKey", account, may: [], hash, endsAt, request, by: "", from: "" }) as AccessCommand
      )
    yield* make("worker", "1", 5 * day)
    yield* make("worker", "2", 50 * day)
    yield* make("of one job", "5", 14 * day)
    yield* make("fortnightly", "6", 14 * day + 1)
    yield* make("monthly", "7", 30 * day)
    yield* make("lasting", "3", 5 * day)
    yield* make("lasting", "4", null)
    yield* Layer.build(ExpiryWarnings.layer)
    for (let hours = 0; hours < 24 * 51; hours += 6) yield* TestClock.adjust("6 hours")
    const told = logs.lines.filter(({ message }) => message.endsWith(": replace it"))
    const of = (what: string) =>
      told.filter(({ annotations }) => annotations["what"] === what).map(({ message }) => message)
    const stages = [...Array(3).fill(expiresSoon), hasExpired]
    assert.deepStrictEqual(of("certificate"), stages)
    assert.deepStrictEqual(of("keys of worker"), stages)
    assert.deepStrictEqual([of("keys of fortnightly"), of("keys of monthly")], [stages.slice(1), stages.slice(1)])
    assert.lengthOf(told, 14)
  }).pipe(
    Effect.provide(MemoryNode.layer),
    Effect.provideService(FileStates, files),
    Effect.scoped,
    logs.keep
  )
})
