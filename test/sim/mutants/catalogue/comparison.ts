/**
 * Bugs in the comparison of replicas, and in the repair of a diverged node.
 */
import { type Mutant, withOnly } from "../Mutant.ts"

const simulated = withOnly("diverge")
const test = "test/scenarios/cluster/Divergence.test.ts"

export const comparisonMutants: ReadonlyArray<Mutant> = [
  {
    name: "a replica is hashed before it has applied the compared entry",
    file: "node/Applier.ts",
    from: "if (index === this.#index) this.#notifyAwaited()",
    to: "if (index >= this.#index) this.#notifyAwaited()",
    drive: "node"
  },
  {
    name: "the snapshot of a retried waiter depends on whether its node has restarted",
    file: "lock/AcquireRules.ts",
    from: ", permits: claim.lock.permits }",
    to: " }",
    test: "test/lock/snapshot/Format.test.ts"
  },
  {
    name: "a diverged replica is not detected",
    file: "node/comparison/StateHash.ts",
    from: "hash.update(block)",
    to: "",
    ...simulated
  },
  {
    name: "a diverged leader stays in office",
    file: "raft/Divergence.ts",
    from: "return Resignation.resign(state, \"diverged\")",
    to: "return nothing(state)",
    ...simulated
  },
  {
    name: "a diverged node serves stale reads",
    file: "server/locks/Reads.ts",
    from: " && !node.isDiverged()",
    to: "",
    ...simulated
  },
  {
    name: "a diverged node stores no marker",
    file: "storage/snapshots/DiskSnapshotStore.ts",
    from: "writeMarker(disk, divergence)",
    to: "Effect.void",
    ...simulated
  },
  {
    name: "a diverged node removes its marker before the repair is durable",
    file: "node/comparison/Repair.ts",
    from: "const source = yield* this.#fetch()",
    to: "yield* Effect.ignore(snapshotStore.divergence.clear)\n      const source = yield* this.#fetch()",
    ...simulated
  },
  {
    name: "a diverged node campaigns",
    file: "raft/Election.ts",
    from: "!state.isDiverged && ",
    to: "",
    test
  },
  {
    name: "a diverged node takes snapshots",
    file: "node/Dispatcher.ts",
    from: "if (replica.repair.isDiverged)",
    to: "if (false)",
    test
  },
  {
    name: "a diverged node cannot be repaired from a node that has applied fewer entries",
    file: "node/comparison/Repair.ts",
    from: "isStuck ? this.#oldestUsableIndex() : applier.index",
    to: "applier.index",
    test
  },
  {
    name: "a minority declares a node diverged",
    file: "node/comparison/Comparison.ts",
    from: "length >= quorumOf(state)",
    to: "length >= quorumOf(state) - 1",
    test
  }
]
