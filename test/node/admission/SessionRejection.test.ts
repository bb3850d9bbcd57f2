/** Tests which sequences of samples reject new sessions, and whose. */
import { assert, it } from "@effect/vitest"
import { Array as Arr } from "effect"
import { Flow, rejectionMemoryMillis } from "../../../src/node/admission/Flow.ts"
import { defaultSessionRates, sampleMillis, SessionRejection } from "../../../src/node/admission/SessionRejection.ts"

/** `busy` and `backlog` are fractions of a second, and `idleMillis` lengthens the sample. */
const saturated = { busy: 0.8, backlog: 0, renewals: 3_000, others: 900, opens: 0, isCatchingUp: false, idleMillis: 0 }
type Sample = Partial<typeof saturated>

/** Returns, for the end of each sample, whether the first sender and a new client are rejected. */
const run = (samples: ReadonlyArray<Sample>, senders = 1) => {
  let [now, busyMillis, backlogMillis, isCatchingUp] = [0, 0, 0, false]
  const deps = {
    busyMillis: () => busyMillis,
    backlogMillis: () => backlogMillis,
    isCatchingUp: () => isCatchingUp,
    sessionRates: defaultSessionRates
  }
  const [rejection, flows] = [new SessionRejection(deps, now), Arr.makeBy(senders, () => new Flow())]
  return samples.map((sample) => {
    const { backlog, busy, idleMillis, opens, others, renewals } = { ...saturated, ...sample }
    for (let at = 0; at < renewals + others; at++) {
      rejection.admitted(flows[at % senders]!, at < renewals ? "renewal" : "other", now)
    }
    let opened = 0
    for (; opened < opens && !rejection.rejects(flows[0], now); opened++) rejection.admitted(flows[0], "open", now)
    now += sampleMillis + idleMillis
    isCatchingUp = sample.isCatchingUp === true
    busyMillis += busy * sampleMillis
    backlogMillis += backlog * sampleMillis
    return { opened, sender: rejection.rejects(flows[0], now), newcomer: rejection.rejects(new Flow(), now) }
  })
}
const lasting = (sample: Sample) => Arr.replicate(sample, 5)
const idle = { busy: 0, renewals: 10, others: 0 }

it.each<[string, ReadonlyArray<Sample>, string]>([
  ["renewals that keep the event loop busy", [...lasting({}), idle], "----x-"],
  ["renewals that stay queued", lasting({ busy: 0, backlog: 1, renewals: 100, others: 0 }), "---xx"],
  ["a utilization of 70%", lasting({ busy: 0.7 }), "-----"],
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
  assert.deepStrictEqual(run(lasting({}), senders).at(-1), { opened: 0, sender: true, newcomer: is })
})

/** The sessions that are opened in each of the samples after saturation. By default, 1,000 clients are retrying. */
const openedAfterSaturation = (samples: ReadonlyArray<Sample>) =>
  run([...lasting({}), ...samples.map((sample) => ({ busy: 0.6, opens: 1_000, ...sample }))])
    .slice(5).map(({ opened }) => opened)

it("after saturation, the limit on new sessions doubles only after a sample that has reached it", () => {
  assert.deepStrictEqual(openedAfterSaturation([{}, {}, {}, { opens: 10 }, {}, {}]), [0, 96, 192, 10, 384, 768])
})

it("while new sessions are limited, one loaded sample resumes their rejection", () => {
  assert.deepStrictEqual(openedAfterSaturation([{}, {}, {}, { busy: 0.8 }, {}, {}]), [0, 96, 192, 384, 0, 96])
})

it("after saturation, new sessions have no limit once the average load has fallen to half", () => {
  assert.deepStrictEqual(openedAfterSaturation(lasting({ busy: 0.2 })), [0, 96, 192, 1_000, 1_000])
})

it.each<[string, ReadonlyArray<Sample>]>([
  ["five samples that have not reached it", lasting({ opens: 10 })],
  ["waves of renewals with few new sessions", [0, 0.9, 0.9, 0.9, 0, 0, 0.9].map((busy) => ({ busy, opens: 10 }))],
  ["an idle minute", [{}, { idleMillis: 60_000 }]]
])("after saturation, the limit on new sessions ends after %s", (_, samples) => {
  assert.strictEqual(openedAfterSaturation([...samples, {}]).at(-1), 1_000)
})

it("a flow reports its rejected sessions as a backlog until its client has retried", () => {
  const flow = new Flow()
  for (const millis of [0, 100]) flow.sessionRejected(millis)
  const reported = [99, 100].map((millis) => flow.reportedBacklog(rejectionMemoryMillis + millis))
  assert.deepStrictEqual(reported, [2, 0])
})
