/** Selecting and merging the reports and expiries of several nodes. */
import { expect, it } from "@effect/vitest"
import type { Loss, LossCoverage, LossFilter } from "../../../src/api/ClientEndpoints.ts"
import type { LockEvent } from "../../../src/lock/LockEvent.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { expiriesKeptMax } from "../../../src/node/ExpiryLog.ts"
import { expiryOf, mergeLosses, selectLosses } from "../../../src/server/clients/LossList.ts"
import { lossesKeptMax, LossLog } from "../../../src/server/clients/LossLog.ts"

const report = (token: number, fields: Partial<Loss> = {}): Loss => ({
  name: `jobs/${token}`,
  token,
  cause: "paused",
  detail: `detail ${token}`,
  label: "web",
  agoMs: token,
  ...fields
})

const expiry = (token: number, fields: Partial<Loss> = {}): Loss =>
  report(token, { cause: "session-expired", ...fields })

const numbered = <A>(length: number, make: (token: number) => A) => Array.from({ length }, (_, at) => make(at + 1))

const tokensOf = (losses: ReadonlyArray<{ readonly token: number | null }> = []) => losses.map(({ token }) => token)

const period = { periodMs: 10_000 }

/** Every node has the same expiries, and its own reports. */
const listOf = (reports: ReadonlyArray<ReadonlyArray<Loss>>, expiries: ReadonlyArray<Loss>, filter: LossFilter) =>
  mergeLosses(reports.map((ofNode) => selectLosses(ofNode, expiries, filter)), filter, 2)

it("a grant that expired and was reported to two nodes is listed once, as a report", () => {
  const { causes, expiries, losses } = listOf([[report(1)], [report(1)], []], [expiry(1), expiry(2)], period)
  expect([tokensOf(losses), tokensOf(expiries)]).toEqual([[1], [2]])
  expect(causes).toMatchObject([
    { cause: "paused", reported: true, count: 1 },
    { cause: "session-expired", reported: false, count: 1 }
  ])
})

it("a report of another account does not hide an expiry", () => {
  const { expiries } = listOf([[report(1, { account: "other" })]], [expiry(1, { account: "app" })], period)
  expect(tokensOf(expiries)).toEqual([1])
})

it.each([
  [{ account: "anonymous" }, {}],
  [{ account: "anonymous" }, { account: "app" }],
  [{}, { account: "operator" }]
])("an expiry with %j matches a report with %j, also from before the period", (holder, reporter) => {
  const reports = [report(1, reporter), report(2, { ...reporter, agoMs: 10_001 })]
  const { expiries, losses } = listOf([reports], numbered(3, (token) => expiry(token, holder)), period)
  expect([tokensOf(losses), tokensOf(expiries)]).toEqual([[1], [3]])
})

it("an expiry is not listed as unreported if its report precedes the period", () => {
  const reports = [report(1, { agoMs: 10_001 }), report(2, { agoMs: 10_000 })]
  const { expiries, losses } = listOf([[], reports], [expiry(1), expiry(3, { agoMs: 10_001 })], period)
  expect([tokensOf(losses), expiries]).toEqual([[2], []])
})

it.each([
  [{ prefix: "jobs/1" }, [1], [10]],
  [{ name: "jobs/1" }, [1], []]
])("the filter %j selects both reports and expiries", (filter, ...expected) => {
  const { expiries, losses } = listOf([[report(1), report(2)]], [expiry(10), expiry(20)], { ...period, ...filter })
  expect([tokensOf(losses), tokensOf(expiries)]).toEqual(expected)
})

it("the summary counts the losses beyond the limit, and starts with the most frequent cause", () => {
  const reports = [
    ...numbered(100, (token) => report(token + 1, { label: `web-${token % 4}` })),
    report(1, { cause: "slow" })
  ]
  const { causes, losses } = listOf([reports], [], period)
  expect(tokensOf(losses)).toEqual([1, 2])
  expect(causes).toMatchObject([
    {
      cause: "paused",
      count: 100,
      agoMs: 2,
      detail: "detail 2",
      names: ["jobs/2", "jobs/3", "jobs/4"],
      nameCount: 100,
      labels: ["web-1", "web-2", "web-3"],
      labelCount: 4
    },
    { cause: "slow", count: 1 }
  ])
})

it("the list is truncated only if a node's full log lies within the period", () => {
  const [reports, expiries] = [numbered(lossesKeptMax, report), numbered(expiriesKeptMax, expiry)]
  expect([
    listOf([[], reports], [], period),
    listOf([[]], expiries, period),
    listOf([reports.slice(1)], expiries.slice(1), period),
    listOf([reports], expiries, { periodMs: 1_000 })
  ].map(({ truncated }) => truncated)).toEqual([true, true, false, false])
})

it("without a period, a node selects its 32 latest reports", () => {
  expect(tokensOf(selectLosses(numbered(40, report).toReversed(), [], {}).losses)).toEqual(numbered(32, Number))
})

const event = (token: number, fields: object = {}) =>
  ({ kind: "expired", lock: "l", label: "web", token, reason: "freed", wallMillis: 1_000, ...fields }) as LockEvent

it("a node keeps its latest expiries when other events displace them, but not the end of a minimum hold", () => {
  const log = new EventLog(1, 0)
  log.add(1, numbered(expiriesKeptMax + 1, event))
  log.add(2, [event(-1, { kept: true }), event(-2, { kind: "released" })])
  expect(new Set(tokensOf(log.expiries.latest))).toEqual(new Set(numbered(expiriesKeptMax, (token) => token + 1)))
})

it("an expiry has the account of its holder, and no negative age if the leader's clock is ahead", () => {
  expect(expiryOf(event(1, { account: "app" }), 1_500)).toMatchObject({
    cause: "force-released",
    account: "app",
    agoMs: 500
  })
  expect(expiryOf(event(1), 999).agoMs).toBe(0)
})

it("a node's expiries are complete since the latest one that it evicted", () => {
  const log = new EventLog(1, 0)
  log.add(1, numbered(expiriesKeptMax, (token) => event(token, { wallMillis: token })))
  expect(log.expiries.coveredMillis(5_000)).toBeNull()
  log.add(2, [event(0), event(0)])
  expect(log.expiries.coveredMillis(5_000)).toBe(4_998)
})

it("a node's expiries are complete since it started from a snapshot, or installed one", () => {
  let now = 100
  const log = new EventLog(1, 7, () => now)
  now = 300
  expect(log.expiries.coveredMillis(0)).toBe(200)
  log.jump(9)
  now = 350
  expect(log.expiries.coveredMillis(0)).toBe(50)
})

it("a node's reports are complete since its start, or since the latest loss that it evicted", () => {
  const log = new LossLog()
  for (const loss of numbered(lossesKeptMax, report)) log.add(loss, 100)
  expect(log.coveredMillis(200, 9_000)).toBe(9_000)
  for (const token of [-1, -2]) log.add(report(token), 150)
  expect(log.coveredMillis(200, 9_000)).toBe(101)
})

it.each<[LossCoverage | undefined, LossCoverage]>([
  [{ reportsMs: 9, expiriesMs: 9 }, { reportsMs: 5, expiriesMs: 9 }],
  [{ reportsMs: 1, expiriesMs: null }, { reportsMs: 1, expiriesMs: null }],
  [undefined, { expiriesMs: 5 }]
])("a node that covers 5 ms and a node with the coverage %j together cover %j", (coverage, expected) => {
  const views = [{ losses: [], coverage: { reportsMs: 5, expiriesMs: 5 } }, { losses: [], ...coverage && { coverage } }]
  expect(mergeLosses(views, period, 1).coverage).toStrictEqual(expected)
})
