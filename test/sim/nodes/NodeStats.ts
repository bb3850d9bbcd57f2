/**
 * The statistics of a run of the node harness. They expose vacuous runs.
 */
export class NodeStats {
  commits = 0
  grants = 0
  elections = 0
  matchingHashes = 0
  visits = 0
  sessionless = 0
  redisLocks = 0
  etcdLocks = 0
  cancellations = 0
  losses = 0
  reads = 0
  pauses = 0
  clientPartitions = 0
  crashes = 0
  kills = 0
  brokenDisks = 0
  diskFaults = 0
  clockSteps = 0
  cuts = 0
  lostDisks = 0
  corruptDisks = 0
  changes = 0
  accessChanges = 0
  grantsByKey = 0
  denials = 0
  foreignUses = 0
  keyRotations = 0
  linksEnded = 0
  recoveryMillis = 0
}
