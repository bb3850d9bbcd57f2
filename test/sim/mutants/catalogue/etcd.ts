/**
 * Bugs in the key view of etcd clients.
 */
import type { Mutant } from "../Mutant.ts"

const drive = { drive: "node", needsEtcd: true } as const

export const etcdMutants: ReadonlyArray<Mutant> = [
  {
    name: "a range is sorted in the wrong direction, so a waiter's key appears to be the first",
    file: "lock/keys/EtcdTxnRules.ts",
    from: "const sign = sortOrder === \"descend\" ? -1 : 1",
    to: "const sign = -1",
    ...drive
  },
  {
    name: "the read of earlier keys finds none",
    file: "lock/keys/EtcdTxnRules.ts",
    from: "created <= (maxCreateRevision ?? Infinity)",
    to: "created >= (maxCreateRevision ?? 0) && created <= (minCreateRevision ?? maxCreateRevision ?? Infinity)",
    ...drive
  },
  {
    name: "a held read of the predecessor is answered from a state that is older than its linearizable read",
    file: "ports/etcd/HeldPredecessorRead.ts",
    from: "outcome.revision > first.revision && ",
    to: "",
    test: "test/ports/etcd/Handover.test.ts"
  },
  {
    name: "a holder's queue key appears without an event",
    file: "lock/keys/Revisions.ts",
    from: "for (const change of holders.splice(0)) this.#record(...change)",
    to: "",
    test: "test/lock/rules/KeyView.test.ts"
  },
  {
    name: "a leader does not announce a commit that changed etcd keys",
    file: "node/CommitAnnouncer.ts",
    from: "    return true\n",
    to: "    return false\n",
    test: "test/ports/etcd/Handover.test.ts"
  },
  {
    name: "a watch stops after its first page of events",
    file: "ports/etcd/WatchHub.ts",
    from: "page.more ? FairScheduler.turn(this.#takeTurn) : awaitChange(watcher)",
    to: "awaitChange(watcher)",
    test: "test/ports/etcd/WatchDelivery.test.ts"
  },
  {
    name: "a range watch misses events that were compacted before the hub saw them",
    file: "ports/etcd/WatchHub.ts",
    from: "touched === null ? [this.#byKey, ...this.#byPrefix.values()] : []",
    to: "touched === null ? [this.#byKey] : []",
    test: "test/ports/etcd/WatchDelivery.test.ts"
  },
  {
    name: "a progress response overtakes the events that it covers",
    file: "ports/etcd/Watch.ts",
    from: "through >= revision",
    to: "through >= 0",
    test: "test/ports/etcd/WatchDelivery.test.ts"
  }
]
