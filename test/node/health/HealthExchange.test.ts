/**
 * Tests when a node sends its health report, and how long a peer's report stays in its survey.
 */
import { assert, it } from "@effect/vitest"
import { HealthExchange } from "../../../src/node/health/HealthExchange.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { oldestWithHealth } from "../../../src/transport/ProtocolVersions.ts"
import { surveyOf } from "./surveys.ts"

type Dependencies = ConstructorParameters<typeof HealthExchange>[0]

const { members, reports, self } = surveyOf({})
const peer = NodeId.make("n2")

const setUp = (now: () => number) => {
  const initialMembers = members.map((nodeId) => ({ nodeId, voter: true }))
  const recipients: Array<NodeId> = []
  const exchange = new HealthExchange({
    env: { config: { timings: { electionMillisMin: 300 } }, now },
    outbox: { links: { write: (to: ReadonlyArray<NodeId>) => recipients.push(...to) } },
    peers: { get: () => ({ isConnected: true, version: oldestWithHealth }) },
    state: () => ({ self, configs: [], initialMembers, role: { _tag: "Leader" } }),
    writes: { fullReason: null }
  } as unknown as Dependencies)
  return { exchange, recipients }
}

it("A node sends its report over a new connection only if its process lags severely", () => {
  const recipientsWith = (lagMillis: number) => {
    const { exchange, recipients } = setUp(() => 0)
    for (let count = 0; count < 5; count++) exchange.vitals.sample(lagMillis, 0)
    exchange.connected(peer)
    return recipients
  }
  assert.deepStrictEqual([399, 400].map(recipientsWith), [[], [peer]])
})

it("A silent peer's report leaves the survey after five seconds, and its next report is used again", () => {
  let now = 0
  const { exchange } = setUp(() => now)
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
