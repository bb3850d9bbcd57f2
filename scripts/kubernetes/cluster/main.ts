/** The scenarios of `npm run check -- kubernetes`. `../main.ts` runs each in its own namespaces. */
import { blockLock, checkAlerts, checkOutage } from "./alerts.ts"
import { checkClients } from "./clients.ts"
import { type Cluster, startCluster } from "./Cluster.ts"
import { checkFeatures, checkInstall, checkKeyProtection, checkUpgrade } from "./lifecycle.ts"
import { checkOperations } from "./operations.ts"
import { checkPlainManifests } from "./plainManifests.ts"
import { checkPlatformValues } from "./platformValues.ts"
import { startPrometheus } from "./Prometheus.ts"
import { basicValues, helm, timeout } from "./Release.ts"
import { checkRendering } from "./rendering.ts"
import { checkRestore } from "./restore.ts"

const rendering = async (cluster: Cluster): Promise<void> => {
  await checkRendering()
  await checkPlatformValues(cluster)
  await checkPlainManifests(cluster)
}

const features = async (cluster: Cluster): Promise<void> => {
  await checkInstall(cluster)
  await checkUpgrade(cluster)
  await startPrometheus(cluster, "locks", "holdfast")
  await blockLock(cluster)
  await checkClients(cluster)
  await checkFeatures(cluster)
  await checkAlerts(cluster)
  cluster.kubelet.powerOff()
  // The alert is pending for 30 seconds, which these steps use.
  await rendering(cluster)
  await checkOutage()
  await checkKeyProtection(cluster)
}

const restore = async (cluster: Cluster): Promise<void> => {
  await helm("install", { ...basicValues, replicas: 5 }, "--no-hooks", "--wait", timeout)
  await checkRestore(cluster)
}

const scenarios = { features, operations: checkOperations, rendering, restore }

const cluster = await startCluster(process.argv[2]!)

try {
  await scenarios[process.argv[3] as keyof typeof scenarios](cluster)
} catch (error) {
  console.error(cluster.kubelet.diagnosis())
  console.error(error)
  process.exit(1)
}
// Exiting ends the PID namespace, and with it all servers.
process.exit(0)
