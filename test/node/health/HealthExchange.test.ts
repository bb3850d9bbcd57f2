/**
 * Tests how long a peer's health report stays in a node's survey.
 */
import { assert, it } from "@effect/vitest"
import { HealthExchange } from "../../../src/node/health/HealthExchange.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { surveyOf } from "./surveys.ts"

type Dependencies = ConstructorParameters<typeof HealthExchange>[0]

it("A silent peer's report leaves the survey after five seconds, and its next report is used again", () => {
  const { members, reports, self } = surveyOf({})
  const peer = NodeId.make("n2")
  const initialMembers = members.map((nodeId) => ({ nodeId, voter: true }))
  let now = 0
  const exchange = new HealthExchange({
    env: { config: { timings: { electionMillisMin: 300 } }, now: () => now },
    peers: { get: () => ({ isConnected: false }) },
    state: () => ({ self, configs: [], initialMembers, role: { _tag: "Leader" } }),
    writes: { fullReason: null }
  } as unknown as Dependencies)
  const receive = () =>
    exchange.receive(peer, { _tag: "Health", report: reports.get(peer)!, sentAt: now, echo: null, transfer: null })
  const isSurveyedAt = (millis: number) => {
    now = millis
    return exchange.exchange().reports.has(peer)
  }
  receive()
  assert.deepStrictEqual([4_999, 5_000].map(isSurveyedAt), [true, false])
  receive()
  assert.deepStrictEqual([9_999, 10_000].map(isSurveyedAt), [true, false])
})
