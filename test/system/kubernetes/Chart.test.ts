/** The Helm chart and the plain manifests against a real API server. These tests run no pods, and need no root. */
import { describe } from "vitest"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, previous } from "../../support/Release.ts"
import { checkAutomaticInit } from "./automaticInit.ts"
import { startControlPlane } from "./ControlPlane.ts"
import { checkKeyProtection } from "./keyProtection.ts"
import { checkPlainManifests } from "./plainManifests.ts"
import { checkPlatformValues } from "./platformValues.ts"
import { checkRendering } from "./rendering.ts"
import { checkRestoreTarget } from "./restoreTarget.ts"
import { stepsOn } from "./Step.ts"
import { checkUpgradeCheck } from "./upgradeCheck.ts"

describe.runIf(has("etcd", "helm", "kube-apiserver", "kubectl", commitOf(previous)))(
  "rendering",
  () => {
    const step = stepsOn(startControlPlane)
    checkRendering(step)
    checkPlatformValues(step)
    checkPlainManifests(step)
    checkUpgradeCheck(step)
    checkAutomaticInit(step)
    checkKeyProtection(step)
    checkRestoreTarget(step)
  }
)
