/** The renewal thread and the client agree on what a response means. */
import { expect, it } from "vitest"
import { kind } from "../../../src/api/ProblemKinds.ts"
import { NoLeader } from "../../../src/api/Problems.ts"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import type { Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { isSuccess, verdictOf } from "../../../src/client/thread/Exchange.ts"
import type { Reply } from "../../../src/client/thread/Protocol.ts"
import { decodeReply } from "../../../src/client/thread/Reports.ts"

const summaryOf = (reply: Reply): string => {
  const response = decodeReply(reply)
  if (typeof response === "string") return "no response"
  return response._tag === "Failed" ? response.problem._tag : `renewed, ${response.notices?.length ?? 0} notices`
}

const notice = { lock: "a".repeat(300), token: 1_800_000_000_000_000, endsInMs: 5, by: "ann" }

it.each<readonly [string, ReadonlyArray<Outcome>]>([
  ["renewed, 0 notices", [{ _tag: "SessionRenewed", id: 1 }]],
  ["renewed, 1 notices", [{ _tag: "SessionRenewed", id: 1, notices: [notice] }]],
  ["NoLeader", [{ _tag: "Failed", id: 1, problem: new NoLeader({}) }]],
  ["no response", []]
])("The thread finds an RPC response behind unsolicited outcomes: %s", (summary, outcomes) => {
  const frame = BatchCodec.outcomes.encode([{ _tag: "Leader", address: "a:1" }, { _tag: "RenewNow" }, ...outcomes])
  expect(summaryOf({ frame })).toBe(summary)
  expect([verdictOf(frame) !== null, isSuccess({ frame })]).toEqual([
    outcomes.length > 0,
    summary.startsWith("renewed")
  ])
})

it.each([
  ["renewed, 0 notices", 200, JSON.stringify({ ttlMs: 9, expiresInMs: 9 })],
  ["renewed, 1 notices", 200, JSON.stringify({ ttlMs: 9, expiresInMs: 9, notices: [notice] })],
  ["SessionExpired", 404, JSON.stringify({ ...kind("session-expired"), _tag: "SessionExpired", detail: "Gone." })],
  ["no response", 200, "{}"],
  ["no response", 200, "<h1>Sign in</h1>"],
  ["no response", 404, "Not Found"]
])("Only a node's HTTP response extends or ends a lease: %s, for %i %s", (summary, status, body) => {
  expect([summaryOf({ status, body }), isSuccess({ status, body })]).toEqual([summary, summary.startsWith("renewed")])
})
