/** The targets of the benchmark of a standing fleet. */
import { assert, it } from "@effect/vitest"
import { missedTargets, type Row } from "../../../bench/standing/Report.ts"
import { stub } from "../../support/Stub.ts"

const met = {
  servedSeconds: 10,
  shareOfBestRate: 0.8,
  faultCalls: 2,
  failed: 0,
  lost: 0,
  establishedLost: 0,
  elections: 0
}

it.each<[Partial<Row>, ReadonlyArray<string>]>([
  [{ faultElections: 1 }, []],
  [{ shareOfBestRate: null }, []],
  [{ system: "etcd", lost: 1 }, []],
  [{ elections: 1 }, ["no election without a fault"]],
  [{ establishedLost: 1 }, ["no established holder loses its lock"]],
  [{ lost: 1 }, ["no other holder loses its lock"]],
  [{ failed: 1 }, ["no call fails"]],
  [{ faultCalls: null }, []],
  [{ faultCalls: 1.9 }, ["periodic calls continue after the fault"]],
  [{ servedSeconds: null }, ["every client is served"]],
  [{ shareOfBestRate: 0.79 }, ["80% of the best rate under overload"]]
])(
  "a run with %j misses the targets %j",
  (change, expected) =>
    assert.deepStrictEqual(missedTargets(stub<Row>({ system: "holdfast", ...met, ...change })), expected)
)
