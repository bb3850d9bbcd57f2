/** The steps of `npm run check -- kubernetes`. `../main.ts` runs this program in its own namespaces. */
import { blockLock, checkAlerts, checkOutage } from "./alerts.ts"
import { startCluster } from "./Cluster.ts"
import { checkFeatures, checkInstall, checkKeyProtection, checkUpgrade } from "./lifecycle.ts"
import { checkPlainManifests } from "./plainManifests.ts"
import { startPrometheus } from "./Prometheus.ts"
import { checkRendering } from "./rendering.ts"

const cluster = await startCluster(process.argv[2]!)

try {
  await checkInstall(cluster)
  await checkUpgrade(cluster)
  await startPrometheus(cluster, "locks", "holdfast")
  await blockLock(cluster)
  await checkFeatures(cluster)
  await checkAlerts(cluster)
  cluster.kubelet.powerOff()
  // The alert is pending for 30 seconds, which these steps use.
  await checkRendering()
  await checkPlainManifests(cluster)
  await checkOutage()
  await checkKeyProtection(cluster)
} catch (error) {
  console.error(cluster.kubelet.diagnosis())
  console.error(error)
  process.exit(1)
}
// Exiting ends the PID namespace, and with it all servers.
process.exit(0)
