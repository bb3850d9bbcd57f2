/** Checks that programs in every language, and clients outside Kubernetes, can connect as the guide describes. */
import assert from "node:assert/strict"
import { cpSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { KeyMade } from "../../../src/api/AccessEndpoints.ts"
import { eventually } from "../Commands.ts"
import { programCommands } from "../Programs.ts"
import type { Cluster } from "./Cluster.ts"
import { codeBlock, shell } from "./Guide.ts"
import { asOperator, outcome, startClient } from "./Release.ts"
import { createClaim } from "./Sandbox.ts"
import { step } from "./Step.ts"

export const checkClients = async (cluster: Cluster): Promise<void> => {
  const { directory, kubelet } = cluster
  await step("the guide's pod acquires a lock in TypeScript, Python and Go", async () => {
    cpSync(join(directory, "programs"), await createClaim(cluster, "billing", "programs"), { recursive: true })
    // On a busy machine, a program may time out while it connects.
    const script = programCommands.map((command) => `${command} || ${command} || ${command}`).join("\n")
    await startClient(cluster, "languages", script, "programs")
    assert.match((await outcome(cluster, "languages")).log, /^TypeScript$[^]*^Python$[^]*^Go$/m)
  })
  await step("the dashboard login works through an ingress controller that terminates TLS", async () => {
    const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "oncall" }))
    const headers = { "holdfast-key": key, origin: "https://dashboard.example.com", "x-forwarded-proto": "https" }
    const response = await fetch(`http://${kubelet.address("holdfast-0")}:8081/access/login`, {
      method: "POST",
      headers
    })
    assert.equal(response.status, 200, await response.text())
    assert.ok(response.headers.has("set-cookie"))
  })
  await step("a client outside Kubernetes verifies the load balancer's host name, and is authenticated", async () => {
    const { key } = await eventually(() => asOperator<KeyMade>(cluster, "POST", "/access/keys", { account: "billing" }))
    writeFileSync(join(directory, "billing.key"), key)
    const loadBalancer = `curl() { command curl --noproxy '*' --connect-to ::${kubelet.address("holdfast-1")}: "$@"; }`
    const commands = codeBlock("kubernetes.md", "Connect from outside Kubernetes")
    await eventually(async () =>
      assert.match(await shell(cluster, `${loadBalancer}\n${commands}`), /"account":"billing"/)
    )
  })
}
