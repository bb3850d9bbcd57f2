/** The period that `holdfast losses` and `holdfast explain` claim to cover. */
import { assert, it } from "@effect/vitest"
import type { Losses } from "../../../src/api/ClientEndpoints.ts"
import { lossesOfLock, lossList } from "../../../src/cli/output/LossList.ts"
import { plain } from "../../../src/cli/output/Style.ts"

const [minute, hour] = [60_000, 3_600_000]
const covering = (reportsMs: number, expiriesMs: number | null): Losses => ({
  losses: [],
  missingNodes: [],
  coverage: { reportsMs, expiriesMs }
})

it.each([
  ["complete records", covering(hour, hour), /^No lost locks in the last 1h\.$/],
  [
    "a restarted node",
    covering(minute, null),
    /^No lost locks in the last 1m\.\n.*incomplete:\n {2}- reports .*1m;.*$/
  ],
  ["evicted expiries", covering(hour, minute), /^No lost locks in the last 1m\.\n.*\n {2}- expiries .*1m;.*history.*$/],
  ["no current node", covering(hour, 0), /^No lost locks on record\.\n.*\n.*the latest expiries$/]
])("with %s, an empty list claims only the covered period", (_, list, expected) => {
  assert.match(lossList(list, { prefix: "", periodMs: hour, limit: 10 }, plain), expected)
})

it("the count of a truncated list is stated as a lower bound", () => {
  const group = { cause: "paused", reported: true, count: 1_024, agoMs: 0, detail: "" }
  const list = { ...covering(hour, null), causes: [{ ...group, names: [], nameCount: 0, labels: [], labelCount: 0 }] }
  const headline = (truncated: boolean) =>
    lossList({ ...list, truncated }, { prefix: "", periodMs: hour, limit: 10 }, plain).split("\n")[0]
  assert.strictEqual(headline(false), "1024 lost locks in the last 1h.")
  assert.strictEqual(headline(true), "At least 1024 lost locks in the last 1h.")
})

const losses = [{ name: "a b", token: 1, cause: "paused", detail: "", agoMs: hour, label: "web" }]

it.each([
  ["all expiries", covering(hour, null), /^No losses in the last 1h\.$/],
  ["evicted expiries", covering(hour, minute), /^No losses in the last 1m\.\n.*holdfast history 'a b'$/],
  ["an old loss", { ...covering(minute, null), losses }, /1h ago, web lost.*\nLosses older than 1m may be missing\.$/]
])("with %s, a lock's losses state their period, and name the history if it may have more", (_, list, expected) => {
  assert.match(lossesOfLock("a b", list, plain), expected)
})
