/** The Helm release under test, and the pods of an application that uses it. */
import assert from "node:assert/strict"
import { once } from "node:events"
import { request } from "node:https"
import { text } from "node:stream/consumers"
import { operatorProtocols } from "../../../src/net/TlsClientHelloHints.ts"
import { chart, eventually, run, timeoutSeconds } from "../Commands.ts"
import type { Cluster } from "./Cluster.ts"
import { readData } from "./Sandbox.ts"

const billing = {
  permissions: ["acquire:billing/*"],
  identities: [{ issuer: "kubernetes", subject: "system:serviceaccount:billing:default" }]
}

/** The defaults, with accounts, and with election timeouts long enough for a busy machine. */
export const basicValues = {
  image: { repository: "holdfast" },
  settings: { heartbeatMillis: 250, electionMillisMin: 3000, electionMillisMax: 4000 },
  accounts: { billing, retired: { permissions: ["see"] } }
}

/** Enables every optional feature. */
export const fullValues = {
  ...basicValues,
  settings: { ...basicValues.settings, metricsPrefixes: ["billing/"] },
  accounts: { billing, oncall: { permissions: ["see", "free:*"] } },
  redis: { enabled: true },
  etcd: { enabled: true },
  metrics: { enabled: true, interval: "5s" },
  alerts: { enabled: true, stuckLockSeconds: 2, overrides: { HoldfastLockStuck: { for: "2s" } } },
  backup: { enabled: true, existingClaim: "backups", keep: 2 }
}

/** Runs a command of Helm that takes the release's name, the chart and values. */
export const helm = (command: string, values: object, ...flags: ReadonlyArray<string>): Promise<string> =>
  run("helm", [command, "holdfast", chart, "--namespace=locks", "--values=-", ...flags], JSON.stringify(values))

export const timeout = `--timeout=${timeoutSeconds}s`

export const secret = ({ api }: Cluster, name: string): Promise<Readonly<Record<string, string>>> =>
  readData(api, "locks", "secrets", name)

/** On a busy machine, a command may time out while it connects, and exit with 69. */
const retryWhileUnavailable = `holdfast() {
  until command holdfast "$@"; do code=$?; [ $code = 69 ] || return $code; done
}`

/** Starts an application pod as docs/kubernetes.md shows it: with only its token and the cluster's certificate. */
export const startClient = async ({ api }: Cluster, name: string, script: string): Promise<void> => {
  const sources = [{ serviceAccountToken: { audience: "holdfast", path: "token" } }, { configMap: { name } }]
  const data = await readData(api, "locks", "configmaps", "holdfast-ca")
  await api.request("POST", "/api/v1/namespaces/billing/configmaps", { metadata: { name }, data })
  await api.request("POST", "/api/v1/namespaces/billing/pods", {
    metadata: { name, labels: { "holdfast-client": "true" } },
    spec: {
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: "RuntimeDefault" } },
      containers: [{
        name,
        image: "holdfast",
        command: ["sh", "-ec", `${retryWhileUnavailable}\n${script}`],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
        env: [
          { name: "HOLDFAST_NODES", value: "holdfast.locks.svc:7081" },
          { name: "HOLDFAST_KEY_FILE", value: "/var/run/holdfast/token" },
          { name: "HOLDFAST_CA_FILE", value: "/var/run/holdfast/ca.crt" }
        ],
        volumeMounts: [{ name: "holdfast", mountPath: "/var/run/holdfast" }]
      }],
      volumes: [{ name: "holdfast", projected: { sources } }]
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
