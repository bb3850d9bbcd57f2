/**
 * Bugs in the key view of etcd clients. Each of them lets two clients hold one lock.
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
  }
]
