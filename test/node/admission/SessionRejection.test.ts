/** Tests which sequences of samples reject new sessions, and whose. */
import { assert, it } from "@effect/vitest"
import { Array as Arr } from "effect"
import { Flow, rejectionMemoryMillis } from "../../../src/node/admission/Flow.ts"
import { defaultSessionRates, sampleMillis, SessionRejection } from "../../../src/node/admission/SessionRejection.ts"
import type { SessionLimit } from "../../../src/transport/HealthReport.ts"

/**
 * `busy` and `backlog` are fractions of a second, and `idleMillis` lengthens the sample. The cluster has 3,000 sessions
 * at first, and gains `added`. The `leader` may report a limit.
 */
const saturated = {
  busy: 0.8,
  backlog: 0,
  renewals: 3_000,
  others: 900,
  opens: 0,
  added: 0,
  isCatchingUp: false,
  idleMillis: 0,
  leader: undefined as SessionLimit | undefined
}
type Sample = Partial<typeof saturated>

/** Returns, for the end of each sample, whether the first sender and a new client are rejected, and the report. */
const run = (samples: ReadonlyArray<Sample>, senders = 1, remoteClients = 0, reported = remoteClients) => {
  let [now, busyMillis, backlogMillis, isCatchingUp, sessions] = [0, 0, 0, false, 3_000]
  const deps = {
    busyMillis: () => busyMillis,
    backlogMillis: () => backlogMillis,
    isCatchingUp: () => isCatchingUp,
    remoteClients: () => reported,
    sessions: () => sessions,
    sessionRates: defaultSessionRates
  }
  const [rejection, flows] = [new SessionRejection(deps, now), Arr.makeBy(senders, () => new Flow())]
  return samples.map((sample) => {
    const { added, backlog, busy, idleMillis, leader, opens, others, renewals } = { ...saturated, ...sample }
    if (leader !== undefined) rejection.adopt(leader, now)
    for (let at = 0; at < renewals + others; at++) {
      rejection.admitted(flows[at % (senders + remoteClients)] ?? null, at < renewals ? "renewal" : "other", now)
    }
    let opened = 0
    for (; opened < opens && !rejection.rejects(flows[0], now); opened++) rejection.admitted(flows[0], "open", now)
    now += sampleMillis + idleMillis
    isCatchingUp = sample.isCatchingUp === true
    busyMillis += busy * sampleMillis
    backlogMillis += backlog * sampleMillis
    sessions += added
    const [sender, newcomer] = [rejection.rejects(flows[0], now), rejection.rejects(new Flow(), now)]
    return { opened, sender, newcomer, reported: rejection.limit(now) }
  })
}
const lasting = (sample: Sample) => Arr.replicate(sample, 5)
const rising = [0.38, 0.48, 0.58, 0.68, 0.78, 0.88]
const idle = { busy: 0, renewals: 10, others: 0 }

it.each<[string, ReadonlyArray<Sample>, string]>([
  ["renewals that keep the event loop busy", [...lasting({}), idle], "----x-"],
  ["renewals that stay queued", lasting({ busy: 0, backlog: 1, renewals: 100, others: 0 }), "---xx"],
  ["a utilization of 70%", lasting({ busy: 0.7 }), "-----"],
  ["a load that rises with the sessions", rising.map((busy) => ({ busy, added: 600 })), "----xx"],
  ["the same load without more sessions", rising.map((busy) => ({ busy })), "------"],
  ["more sessions at a utilization of 70%", lasting({ busy: 0.7, added: 600 }), "-----"],
  ["renewals that rise among many opens", lasting({ busy: 1, others: 2_000, added: 1_000 }), "-xxxx"],
  ["a mixed load", lasting({ busy: 1, others: 1_100 }), "-----"],
  ["few renewals on a busy node", lasting({ busy: 1, renewals: 2_000, others: 0 }), "-----"],
  ["waves of renewals", [1, 1, 1, 0, 0, 1, 1, 1].map((busy) => ({ busy })), "--------"],
  ["a wave after other work", [...lasting({ busy: 1, others: 3_000 }), { busy: 1 }], "------"],
  ["a stall", [...lasting({ busy: 0, backlog: 1, renewals: 0, others: 0 }), { busy: 1 }], "------"],
  ["the backlog of a stall", [...lasting({ busy: 1, isCatchingUp: true }), ...lasting({ busy: 1 })], "--------xx"]
])("with %s, the sender's sessions are rejected only after the marked samples", (_, samples, expected) => {
  assert.strictEqual(run(samples).map(({ sender }) => sender ? "x" : "-").join(""), expected)
})

it.each([[10, false], [3_000, true]])("if %d clients saturate a node, a new client is rejected: %s", (senders, is) => {
  assert.include(run(lasting({}), senders).at(-1), { sender: true, newcomer: is })
})

it("a standing fleet at half of the capacity opens all its sessions, even in a burst, and reports no limit", () => {
  const samples = [0.3, 0.5, 0.9, 0.3, 0.5].map((busy) => ({ busy, others: 0, opens: 900 }))
  const results = run([...samples, ...samples, { busy: 1, opens: 5_000, added: 5_000 }, ...samples])
  assert.deepStrictEqual(results.filter(({ opened, reported, sender }) => opened < 900 || sender || reported), [])
})

/** The sessions that are opened in each of the samples after saturation. By default, 1,000 clients are retrying. */
const openedAfterSaturation = (samples: ReadonlyArray<Sample>) =>
  run([...lasting({}), ...samples.map((sample) => ({ busy: 0.5, others: 0, opens: 1_000, ...sample }))])
    .slice(5).map(({ opened }) => opened)

it("after saturation, the limit on new sessions doubles only after a sample that has reached it", () => {
  assert.deepStrictEqual(openedAfterSaturation([{}, {}, {}, {}, { opens: 10 }, {}]), [0, 0, 0, 96, 10, 192])
})

it("while new sessions are limited, one loaded sample resumes their rejection", () => {
  assert.deepStrictEqual(openedAfterSaturation([{}, {}, {}, {}, { busy: 0.8 }, {}, {}]), [0, 0, 0, 96, 192, 0, 96])
})

it.each([[0.67, 0], [0.66, 1_000]])("after saturation, a lasting load of %d lets %d sessions open", (busy, opened) => {
  assert.strictEqual(openedAfterSaturation(Arr.replicate({ busy }, 12)).at(-1), opened)
})

it("after saturation, a stall does not end the limit on new sessions", () => {
  const stall = { busy: 0, renewals: 0, opens: 0 }
  assert.deepStrictEqual(openedAfterSaturation([stall, stall, stall, {}, {}]), [0, 0, 0, 96, 192])
})

it.each<[string, ReadonlyArray<Sample>]>([
  ["five samples that have not reached it", [{}, {}, ...lasting({ opens: 10 })]],
  ["five samples of a mixed load", lasting({ busy: 1, others: 1_100 })],
  ["waves of renewals with few new sessions", [0, 0, 0.9, 0.9, 0.9, 0, 0, 0.9].map((busy) => ({ busy, opens: 10 }))],
  ["an idle minute", [{}, { idleMillis: 60_000 }]]
])("after saturation, the limit on new sessions ends after %s", (_, samples) => {
  assert.strictEqual(openedAfterSaturation([...samples, {}]).at(-1), 1_000)
})

const rejecting = { isRejecting: true, renewalsMin: 50 }
const light = { busy: 0.2, renewals: 100, others: 0, opens: 1_000 }

it.each<[string, ReadonlyArray<Sample>, ReadonlyArray<number>]>([
  ["a leader that rejects sessions", [{ leader: rejecting }, { leader: rejecting }, {}], [0, 0]],
  ["a leader that limits sessions", [{ leader: { ...rejecting, isRejecting: false } }, {}, {}], [96, 192]],
  ["a leader that has stopped reporting", [{ leader: rejecting }, {}, {}, {}], [0, 96, 192]],
  ["a leader whose clients renew far more", [{ leader: { ...rejecting, renewalsMin: 102 } }, {}], [1_000]]
])("with %s, a node with little load opens the given sessions", (_, samples, expected) => {
  const opened = run(samples.map((sample) => ({ ...light, ...sample }))).map((result) => result.opened)
  assert.deepStrictEqual(opened.slice(1), expected)
})

it.each([[0.7, 0], [0.5, 1_000]])(
  "after it has adopted a limit, a new leader with a load of %d eventually opens %d sessions",
  (busy, opened) => {
    const asLeader = Arr.replicate({ busy, others: 0, opens: 1_000 }, 12)
    assert.strictEqual(run([{ ...idle, leader: rejecting }, ...asLeader]).at(-1)!.opened, opened)
  }
)

it("forwarded renewals saturate a leader, whose limit exempts by the mean of all nodes' clients", () => {
  assert.deepStrictEqual(run(lasting({}), 1, 9).at(-1)!.reported, { isRejecting: true, renewalsMin: 150 })
})

it("a flow reports its rejected sessions as a backlog until its client has retried", () => {
  const flow = new Flow()
  for (const millis of [0, 100]) flow.sessionRejected(millis)
  const reported = [99, 100].map((millis) => flow.reportedBacklog(rejectionMemoryMillis + millis))
  assert.deepStrictEqual(reported, [2, 0])
})

it("A leader rejects a fleet with one session per client, also if its followers report no clients", () => {
  const samples = Arr.replicate({}, 6)
  for (const reported of [2_000, 0]) assert.isTrue(run(samples, 1_000, 2_000, reported).at(-1)!.newcomer)
})
