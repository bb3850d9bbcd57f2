/** The Helm chart on a real kubelet. Each suite has its own cluster. */
import { describe } from "vitest"
import * as Browser from "../../support/Browser.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, released } from "../../support/Release.ts"
import { nightly } from "../Options.ts"
import { checkAlerts } from "./alerts.ts"
import { checkClients } from "./clients.ts"
import { clusterPrerequisites, startCluster } from "./Cluster.ts"
import { holderPrerequisites } from "./Holders.ts"
import { checkFeatures, checkInstall, checkUpgrade } from "./lifecycle.ts"
import { checkOperations } from "./operations.ts"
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
  describe.runIf(has(...clusterPrerequisites, ...holderPrerequisites, commitOf(released["0.2.0"])))(
    "operations",
    () => {
      checkOperations(stepsOn(startCluster))
    }
  )

  describe.runIf(has(...clusterPrerequisites))("restore", () => {
    checkRestore(stepsOn(startCluster))
  })
})
