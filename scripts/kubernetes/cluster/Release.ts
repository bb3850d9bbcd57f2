/** The Helm release under test, and the pods of an application that uses it. */
import assert from "node:assert/strict"
import { once } from "node:events"
import { request } from "node:https"
import { text } from "node:stream/consumers"
import { parse } from "yaml"
import type { Accounts } from "../../../src/api/AccessEndpoints.ts"
import type { Members } from "../../../src/api/ClusterEndpoints.ts"
import { operatorProtocols } from "../../../src/net/TlsClientHelloHints.ts"
import { chart, eventually, run, timeoutSeconds } from "../Commands.ts"
import { type Cluster, kubectl } from "./Cluster.ts"
import { codeBlock } from "./Guide.ts"
import { readData } from "./Sandbox.ts"

/** The account in the guide's example. */
const billing: object = parse(codeBlock("kubernetes.md", "Install", "yaml")).accounts.billing

const wholeNamespace = { issuer: "kubernetes", subjectPrefix: "system:serviceaccount:billing:" }

/** The defaults, with accounts, and with election timeouts long enough for a busy machine. */
export const basicValues = {
  image: { repository: "holdfast" },
  settings: { heartbeatMillis: 250, electionMillisMin: 3000, electionMillisMax: 4000 },
  clusterKey: { extraHosts: ["locks.example.com"] },
  accounts: { billing, retired: { permissions: ["see"] } }
}

/** Enables every optional feature. */
export const fullValues = {
  ...basicValues,
  settings: { ...basicValues.settings, metricsPrefixes: ["billing/"] },
  accounts: { billing: { ...billing, identities: [wholeNamespace] }, oncall: { permissions: ["see", "free:*"] } },
  redis: { enabled: true },
  etcd: { enabled: true },
  service: { type: "LoadBalancer" },
  ingress: { enabled: true, host: "dashboard.example.com", controllerNamespace: "ingress" },
  metrics: { enabled: true, interval: "5s" },
  alerts: { enabled: true, stuckLockSeconds: 2, overrides: { HoldfastLockStuck: { for: "2s" } } },
  backup: { enabled: true, existingClaim: "backups", keep: 2 }
}

/** Runs a command of Helm that takes the release's name, the chart and values. */
export const helm = (command: string, values: object, ...flags: ReadonlyArray<string>): Promise<string> =>
  run("helm", [command, "holdfast", chart, "--namespace=locks", "--values=-", ...flags], JSON.stringify(values))

export const timeout = `--timeout=${timeoutSeconds}s`

export const awaitVoters = async (cluster: Cluster, count: number): Promise<void> => {
  const expected = Array.from({ length: count }, (_, number) => `holdfast-${number} true`)
  await kubectl("rollout", "status", "statefulset/holdfast", "--namespace=locks", timeout)
  await eventually(async () => {
    const { leaderId, members } = await asOperator<Members>(cluster, "GET", "/cluster/members")
    assert.notEqual(leaderId, null)
    assert.deepEqual(members.map(({ nodeId, voter }) => `${nodeId} ${voter}`).toSorted(), expected)
  })
}

export const secret = ({ api }: Cluster, name: string): Promise<Readonly<Record<string, string>>> =>
  readData(api, "locks", "secrets", name)

/** On a busy machine, a command may time out while it connects, and exit with 69. */
const retryWhileUnavailable = `holdfast() {
  until command holdfast "$@"; do code=$?; [ $code = 69 ] || return $code; done
}`

interface Template {
  readonly metadata: object
  readonly spec: { containers: [{ volumeMounts: Array<object> }]; volumes: Array<object> }
}

/**
 * Starts an application pod from the template in docs/operate/kubernetes.md: with only its token and the cluster's
 * certificate. A claim is mounted at its own name.
 */
export const startClient = async ({ api }: Cluster, name: string, script: string, claim?: string): Promise<void> => {
  const { metadata, spec }: Template = parse(codeBlock("kubernetes.md", "Connect a pod", "yaml"))
  const [container] = spec.containers
  if (claim !== undefined) {
    container.volumeMounts.push({ name: claim, mountPath: `/${claim}` })
    spec.volumes.push({ name: claim, persistentVolumeClaim: { claimName: claim } })
  }
  await api.request("POST", "/api/v1/namespaces/billing/pods", {
    metadata: { ...metadata, name },
    spec: {
      ...spec,
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: "RuntimeDefault" } },
      containers: [{
        ...container,
        name,
        image: "holdfast",
        command: ["sh", "-ec", `${retryWhileUnavailable}\n${script}`],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } }
      }]
    }
  })
}

/** Waits until the pod has exited, and returns its exit code and log. */
export const outcome = ({ kubelet }: Cluster, name: string): Promise<{ readonly code: number; readonly log: string }> =>
  eventually(async () => ({
    code: kubelet.exitCode(name) ?? assert.fail(`${name} is running`),
    log: kubelet.log(name)
  }))

/** Sends a request to a node's HTTP port with the cluster key, and returns the JSON response. */
export const asOperator = async <A>(cluster: Cluster, method: string, path: string, body?: object): Promise<A> => {
  const { "cluster.pem": pem = "" } = await secret(cluster, "holdfast-cluster-key")
  const tls = { key: pem, cert: pem, ca: pem, servername: "holdfast", ALPNProtocols: operatorProtocols }
  const headers = { "content-type": "application/json" }
  const sent = request({ ...tls, host: cluster.kubelet.address("holdfast-0"), port: 8081, method, path, headers })
  const [response] = await once(sent.end(JSON.stringify(body)), "response")
  const content = await text(response)
  assert.ok(response.statusCode < 300, `${method} ${path}: ${content}`)
  return JSON.parse(content)
}

export const accountNames = async (cluster: Cluster): Promise<ReadonlyArray<string>> => {
  const { accounts } = await eventually(() => asOperator<Accounts>(cluster, "GET", "/access/accounts"))
  return accounts.map(({ account }) => account).filter((account) => account !== "anonymous").toSorted()
}
