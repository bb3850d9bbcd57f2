/**
 * The Helm chart on a real kubelet. Each suite has its own cluster.
 *
 * - `features`: an install, a rollout, a backup and a restore, while programs in all four languages hold locks; the
 *   Services; alerts in a real Prometheus. `.ci/run` omits the alerts.
 * - `operations`: an upgrade from the previous chart and scaling, with the same programs; larger volumes; a reinstall;
 *   the plain manifests.
 * - `restore`: restores with failures, retries and lost volumes.
 *
 * The last two run only in the nightly tier, and `rendering` is in `Chart.test.ts`. The steps of a scenario build on
 * each other, so select a whole scenario, as in `npm run check -- kubernetes restore`.
 *
 * The cluster needs root, but has its own namespaces and no route out, and changes no sysctl of the machine. The tests
 * are verified with cgroup v1. With cgroup v2, `/sys/fs/cgroup` must enable its controllers for child groups.
 */
import { describe } from "vitest"
import * as Browser from "../../support/Browser.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, previous } from "../../support/Release.ts"
import { nightly } from "../Options.ts"
import { checkAlerts } from "./alerts.ts"
import { checkClients } from "./clients.ts"
import { clusterPrerequisites, startCluster } from "./Cluster.ts"
import { holderPrerequisites } from "./Holders.ts"
import { checkFeatures, checkInstall, checkUpgrade } from "./lifecycle.ts"
import { checkOperations } from "./operations.ts"
import { checkPlainInstall } from "./plainManifests.ts"
import { checkRestore, checkRestoreWithHolders } from "./restore.ts"
import { stepsOn } from "./Step.ts"

const clients = ["curl", "etcdctl", "redis-cli", "prometheus", Browser.program]

describe.runIf(has(...clusterPrerequisites, ...holderPrerequisites, ...clients))("features", () => {
  const step = stepsOn(startCluster)
  checkInstall(step)
  checkUpgrade(step)
  checkClients(step)
  checkFeatures(step)
  nightly(() => checkAlerts(step))
  checkRestoreWithHolders(step)
})

nightly(() => {
  describe.runIf(has(...clusterPrerequisites, ...holderPrerequisites, commitOf(previous)))(
    "operations",
    () => {
      const step = stepsOn(startCluster)
      checkOperations(step)
      checkPlainInstall(step)
    }
  )

  describe.runIf(has(...clusterPrerequisites))("restore", () => {
    checkRestore(stepsOn(startCluster))
  })
})
