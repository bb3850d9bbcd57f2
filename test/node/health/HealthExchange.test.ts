/**
 * Tests when a node sends its health report, and how long a peer's report stays in its survey.
 */
import { assert, it } from "@effect/vitest"
import { HealthExchange } from "../../../src/node/health/HealthExchange.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { followerOf } from "../../../src/raft/RaftState.ts"
import type { SessionLimit } from "../../../src/transport/HealthReport.ts"
import { surveyOf } from "./surveys.ts"

type Dependencies = ConstructorParameters<typeof HealthExchange>[0]

const { members, reports, self } = surveyOf({})
const peer = NodeId.make("n2")

const setUp = (now: () => number) => {
  const initialMembers = members.map((nodeId) => ({ nodeId, voter: true }))
  const recipients: Array<NodeId> = []
  const link = { isConnected: true, hello: { processId: "first" } }
  const otherLink = { ...link }
  const state = { self, configs: [], initialMembers, isDiverged: false, role: { _tag: "Leader" } }
  const writes = { fullReason: null as string | null, lossReason: null as string | null }
  const sessions = { limit: undefined as SessionLimit | undefined, adopted: [] as Array<SessionLimit> }
  const exchange = new HealthExchange({
    env: { config: { timings: { electionMillisMin: 300 } }, now },
    outbox: { links: { write: (to: ReadonlyArray<NodeId>) => recipients.push(...to) } },
    peers: { get: (id: NodeId) => id === peer ? link : otherLink },
    sessionRejection: () => ({
      adopt: (limit: SessionLimit) => sessions.adopted.push(limit),
      limit: () => sessions.limit,
      renewingClients: 0
    }),
    state: () => state,
    writes
  } as unknown as Dependencies)
  return { exchange, link, recipients, sessions, state, writes }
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

it.each([[false, 300], [true, 2]])(
  "After slow echoes from a peer with isBusy %s, its round trip is %i ms",
  (isBusy, millis) => {
    const { exchange } = setUp(() => 1_000)
    const receive = (roundTripMillis: number, isBusy: boolean) => {
      const report = { ...reports.get(peer)!, isBusy }
      exchange.receive(peer, { _tag: "Health", report, sentAt: 0, echo: 1_000 - roundTripMillis, transfer: null })
    }
    for (let count = 0; count < 3; count++) receive(300, isBusy)
    receive(2, false)
    assert.strictEqual(exchange.roundTripMillis(peer), millis)
  }
)

it("A saturated peer counts only while it is the leader", () => {
  const { exchange, state } = setUp(() => 0)
  const report = { ...reports.get(peer)!, isSaturated: true } as const
  exchange.receive(peer, { _tag: "Health", report, sentAt: 0, echo: null, transfer: null })
  assert.isFalse(exchange.isCpuSaturated)
  Object.assign(state, { role: followerOf(peer) })
  assert.isTrue(exchange.isCpuSaturated)
})

it("Only a leader reports its limit on sessions, and counts the renewing clients of its peers", () => {
  const { exchange, sessions, state } = setUp(() => 0)
  const report = { ...reports.get(peer)!, renewingClients: 3 }
  exchange.receive(peer, { _tag: "Health", report, sentAt: 0, echo: null, transfer: null })
  const read = () => [exchange.exchange().reports.get(self)!.sessionLimit, exchange.remoteClients]
  assert.deepStrictEqual(read(), [undefined, 3])
  sessions.limit = { isRejecting: true, renewalsMin: 7 }
  assert.deepStrictEqual(read(), [sessions.limit, 3])
  Object.assign(state, { role: followerOf(peer) })
  assert.deepStrictEqual(read(), [undefined, 0])
})

it("A leader stops counting the renewing clients of a silent peer", () => {
  let now = 0
  const { exchange } = setUp(() => now)
  const report = { ...reports.get(peer)!, renewingClients: 3 }
  exchange.receive(peer, { _tag: "Health", report, sentAt: 0, echo: null, transfer: null })
  now = 4_999
  assert.strictEqual(exchange.remoteClients, 3)
  now += 1
  assert.strictEqual(exchange.remoteClients, 0)
})

it("A node adopts a reported limit on sessions", () => {
  const { exchange, sessions } = setUp(() => 0)
  const sessionLimit = { isRejecting: true, renewalsMin: 7 }
  for (const report of [reports.get(peer)!, { ...reports.get(peer)!, sessionLimit }]) {
    exchange.receive(peer, { _tag: "Health", report, sentAt: 0, echo: null, transfer: null })
  }
  assert.deepStrictEqual(sessions.adopted, [sessionLimit])
})

it("A node reports a full disk, a divergence and a lost link only while each lasts", () => {
  const { exchange, link, state, writes } = setUp(() => 0)
  const faults = () => {
    const { isDiskFull = false, isDiverged = false, links } = exchange.exchange().reports.get(self)!
    return { isDiskFull, isDiverged, down: links.flatMap(({ isUp, peer }) => isUp ? [] : peer) }
  }
  writes.fullReason = "ENOSPC"
  assert.deepStrictEqual(faults(), { isDiskFull: true, isDiverged: false, down: [] })
  writes.fullReason = null
  state.isDiverged = true
  link.isConnected = false
  assert.deepStrictEqual(faults(), { isDiskFull: false, isDiverged: true, down: [peer] })
})

it("A node reports a lost log, and not a full disk, after its log was deleted", () => {
  const { exchange, writes } = setUp(() => 0)
  assert.notProperty(exchange.exchange().reports.get(self), "isLogLost")
  writes.lossReason = "missing"
  const { isDiskFull, isLogLost } = exchange.exchange().reports.get(self)!
  assert.deepStrictEqual([isDiskFull, isLogLost], [undefined, true])
})

it("A disconnected peer is sent no report", () => {
  const { exchange, link, recipients } = setUp(() => 0)
  link.isConnected = false
  exchange.exchange()
  assert.deepStrictEqual<ReadonlyArray<string>>(recipients, ["n3"])
})

it("A peer's report leaves the survey as soon as the peer has restarted", () => {
  const { exchange, link } = setUp(() => 0)
  exchange.receive(peer, { _tag: "Health", report: reports.get(peer)!, sentAt: 0, echo: null, transfer: null })
  assert.isTrue(exchange.exchange().reports.has(peer))
  link.hello = { processId: "second" }
  assert.isFalse(exchange.exchange().reports.has(peer))
})
