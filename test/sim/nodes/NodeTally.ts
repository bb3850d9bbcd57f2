/**
 * The statistics of a run of the node harness. They expose vacuous runs.
 */
export class NodeTally {
  commits = 0
  grants = 0
  elections = 0
  visits = 0
  walkIns = 0
  redisLocks = 0
  etcdLocks = 0
  hangUps = 0
  losses = 0
  looks = 0
  pauses = 0
  cutOffs = 0
  crashes = 0
  kills = 0
  brokenDisks = 0
  stuckDisks = 0
  clockSteps = 0
  cuts = 0
  lostDisks = 0
  damagedDisks = 0
  changes = 0
  accessChanges = 0
  grantsByKey = 0
  refusals = 0
  foreignUses = 0
  keyRotations = 0
  linksEnded = 0
  recoveryMillis = 0
}
