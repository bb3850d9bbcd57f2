/** Checks that clients outside Kubernetes can connect as the guide describes. */
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { KeyMade } from "../../../src/api/AccessEndpoints.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually } from "./Commands.ts"
import { codeBlock, shell } from "./Guide.ts"
import { asOperator, httpAddress } from "./Release.ts"
import type { Step } from "./Step.ts"

export const checkClients = (step: Step<Cluster>): void => {
  step("the dashboard login works through an ingress controller that terminates TLS", async (cluster) => {
    const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "oncall" }))
    const headers = { "holdfast-key": key, origin: "https://dashboard.example.com", "x-forwarded-proto": "https" }
    const response = await fetch(`http://${await httpAddress(cluster)}/access/login`, {
      method: "POST",
      headers
    })
    assert.equal(response.status, 200, await response.text())
    assert.ok(response.headers.has("set-cookie"))
  })
  step("a client outside Kubernetes verifies the load balancer's host name, and is authenticated", async (cluster) => {
    const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "billing" }))
    writeFileSync(join(cluster.directory, "billing.key"), key)
    const loadBalancer = `curl() { command curl --noproxy '*' --connect-to ::${await httpAddress(cluster, 1)} "$@"; }`
    const commands = codeBlock("kubernetes.md", "Connect from outside Kubernetes")
    await eventually(async () =>
      assert.match(await shell(cluster, `${loadBalancer}\n${commands}`), /"account":"billing"/)
    )
  })
}
