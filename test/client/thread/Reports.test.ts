/** The renewal thread and the client agree on what a response means. */
import { expect, it } from "vitest"
import { kind } from "../../../src/api/ProblemKinds.ts"
import { NoLeader } from "../../../src/api/Problems.ts"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import type { Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { responsesIn } from "../../../src/client/thread/Exchange.ts"
import type { Reply } from "../../../src/client/thread/Protocol.ts"
import { decodeReport } from "../../../src/client/thread/Reports.ts"

const summaryOf = (reply: Reply, leases = [1]): ReadonlyArray<string> => {
  const responses = decodeReport({ leases, reply })
  if (typeof responses === "string") return []
  return responses.map((one) =>
    `${one.id}: ${one._tag === "Failed" ? one.problem._tag : `renewed, ${one.notices?.length ?? 0} notices`}`
  )
}

const notice = { lock: "a".repeat(300), token: 1_800_000_000_000_000, endsInMs: 5, by: "ann" }

it("The thread finds the RPC responses among unsolicited outcomes", () => {
  const outcomes: ReadonlyArray<Outcome> = [
    { _tag: "Leader", address: "a:1" },
    { _tag: "SessionRenewed", id: 1_000 },
    { _tag: "RenewNow" },
    { _tag: "SessionRenewed", id: 2, notices: [notice] },
    { _tag: "Failed", id: 3, problem: new NoLeader({}) },
    { _tag: "SessionRenewed", id: 4 }
  ]
  const frame = BatchCodec.outcomes.encode(outcomes)
  expect(responsesIn(frame)).toEqual({ renewed: [1_000, 4], withNotices: 1, failures: 1 })
  expect(summaryOf({ frame }))
    .toEqual(["1000: renewed, 0 notices", "2: renewed, 1 notices", "3: NoLeader", "4: renewed, 0 notices"])
})

const renewed = { ttlMs: 9, expiresInMs: 9 }
const expired = { ...kind("session-expired"), _tag: "SessionExpired", detail: "Gone." }

it.each([
  [["1: renewed, 0 notices"], 200, JSON.stringify(renewed)],
  [["1: renewed, 1 notices"], 200, JSON.stringify({ ...renewed, notices: [notice] })],
  [["1: SessionExpired"], 404, JSON.stringify(expired)],
  [[], 503, JSON.stringify(renewed)],
  [[], 200, "{}"],
  [[], 200, "null"],
  [[], 200, "<h1>Sign in</h1>"],
  [[], 404, "Not Found"]
])("Only a node's HTTP response extends or ends a lease: %j, for %i %s", (summary, status, body) => {
  expect(summaryOf({ status, body })).toEqual(summary)
})

it.each([
  [["7: SessionExpired", "9: renewed, 0 notices"], { results: [expired, renewed] }],
  [[], { results: [renewed] }],
  [[], renewed]
])("The results of an HTTP batch count only if there is one for each session: %j", (summary, body) => {
  expect(summaryOf({ status: 200, body: JSON.stringify(body) }, [7, 9])).toEqual(summary)
})
