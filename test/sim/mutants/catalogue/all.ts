/**
 * All mutants. Each is a bug that other systems have really had, or that a small mistake would introduce.
 */
import type { Mutant } from "../Mutant.ts"
import { accessMutants } from "./access.ts"
import { advancedMutants } from "./advanced.ts"
import { comparisonMutants } from "./comparison.ts"
import { coreMutants } from "./core.ts"
import { corruptionMutants } from "./corruption.ts"
import { etcdMutants } from "./etcd.ts"
import { explorerMutants } from "./explorer.ts"
import { healthMutants } from "./health.ts"
import { livenessMutants } from "./liveness.ts"
import { lockMutants } from "./locks.ts"
import { membershipMutants } from "./membership.ts"
import { nodeMutants } from "./nodes.ts"
import { noticeMutants } from "./notices.ts"
import { redisMutants } from "./redis.ts"
import { runKeyMutants } from "./runKeys.ts"
import { slowNodeMutants } from "./slowNode.ts"
import { snapshotMutants } from "./snapshots.ts"

export const mutants: ReadonlyArray<Mutant> = [
  ...coreMutants,
  ...membershipMutants,
  ...lockMutants,
  ...advancedMutants,
  ...runKeyMutants,
  ...snapshotMutants,
  ...nodeMutants,
  ...comparisonMutants,
  ...corruptionMutants,
  ...healthMutants,
  ...accessMutants,
  ...noticeMutants,
  ...redisMutants,
  ...etcdMutants,
  ...slowNodeMutants,
  ...livenessMutants,
  ...explorerMutants
]
