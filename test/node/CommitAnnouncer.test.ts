/** When a leader sends an extra heartbeat after a commit. */
import { assert, describe, it } from "@effect/vitest"
import { CommitAnnouncer } from "../../src/node/CommitAnnouncer.ts"

/** Each change is the time, the latest revision, and the latest revision that involves an etcd client. */
const announced = (...changes: ReadonlyArray<readonly [number, number, number]>): ReadonlyArray<boolean> => {
  const announcer = new CommitAnnouncer(50)
  return changes.map(([millis, any, withEtcdClient]) => announcer.isDue({ any, withEtcdClient }, () => millis))
}

describe("CommitAnnouncer", () => {
  it("a cluster without etcd revisions sends no extra heartbeat", () => {
    assert.deepStrictEqual(announced([0, 0, 0], [1_000, 0, 0]), [false, false])
  })

  it("each change that involves an etcd client is announced once", () => {
    assert.deepStrictEqual(announced([0, 2, 2], [1, 4, 4], [100, 4, 4]), [true, true, false])
  })

  it("changes of other locks are announced at most once per heartbeat interval", () => {
    assert.deepStrictEqual(announced([0, 2, 0], [49, 4, 0], [50, 6, 0]), [true, false, true])
  })
})
