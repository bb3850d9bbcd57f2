/** The Helm release under test. */
import assert from "node:assert/strict"
import { once } from "node:events"
import { request } from "node:https"
import { text } from "node:stream/consumers"
import { parse } from "yaml"
import type { Accounts } from "../../../src/api/AccessEndpoints.ts"
import type { Members } from "../../../src/api/ClusterEndpoints.ts"
import { operatorProtocols } from "../../../src/net/TlsClientHelloHints.ts"
import { image } from "../deploy/Image.ts"
import type { Cluster } from "./Cluster.ts"
import { chart, eventually, kubectl, run, timeoutSeconds } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { codeBlock } from "./Guide.ts"
import { type List, type Pod, readData } from "./Objects.ts"

/** The account in the guide's example. */
const billing: object = parse(codeBlock("kubernetes.md", "Install", "yaml")).accounts.billing

const wholeNamespace = { issuer: "kubernetes", subjectPrefix: "system:serviceaccount:billing:" }

/** An upgrade moves it from the account `retired` to `oncall`. */
const pager = { issuer: "kubernetes", subject: "system:serviceaccount:oncall:pager" }

/** The defaults for one machine, with accounts, and with election timeouts long enough for a busy machine. */
export const basicValues = {
  image: { repository: image, tag: "latest", pullPolicy: "Never" },
  antiAffinity: "preferred",
  settings: { heartbeatMillis: 250, electionMillisMin: 3000, electionMillisMax: 4000 },
  clusterKey: { extraHosts: ["locks.example.com"] },
  accounts: { billing, retired: { permissions: ["see"], identities: [pager] } }
}

/** Enables every optional feature. */
export const fullValues = {
  ...basicValues,
  settings: { ...basicValues.settings, metricsPrefixes: ["billing/"], plainHttp: "proxied" },
  accounts: {
    billing: { ...billing, identities: [wholeNamespace] },
    oncall: { permissions: ["see", "free:*"], identities: [pager] }
  },
  jobPodAnnotations: { team: "platform" },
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

/** Runs the rest of a shell command in pod 0, as an operator. */
export const inPod =
  "kubectl --namespace locks exec holdfast-0 -- env HOLDFAST_CLUSTER_KEY_FILE=/etc/holdfast-key/cluster.pem"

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

export const secret = ({ api }: ControlPlane, name: string): Promise<Readonly<Record<string, string>>> =>
  readData(api, "locks", "secrets", name)

const nodePods = async ({ api }: Cluster): Promise<ReadonlyArray<Pod>> =>
  (await api.request<List<Pod>>("GET", "/api/v1/namespaces/locks/pods?labelSelector=app=holdfast")).items

export const podUids = async (cluster: Cluster): Promise<ReadonlyArray<string>> =>
  (await nodePods(cluster)).map(({ metadata }) => metadata.uid)

export const scale = async (cluster: Cluster, replicas: number): Promise<void> => {
  await kubectl("scale", "statefulset/holdfast", "--namespace=locks", `--replicas=${replicas}`)
  await eventually(async () => assert.equal((await nodePods(cluster)).length, replicas))
}

/** Scales to zero without a graceful shutdown, as when the machines lose power. */
export const killNodes = async (cluster: Cluster): Promise<void> => {
  const kill = [`--address=${cluster.directory}/containerd.sock`, "--namespace=k8s.io", "task", "kill", "--signal=9"]
  const ids = (await nodePods(cluster)).map(({ status }) => status.containerStatuses![0].containerID.split("//")[1]!)
  await Promise.all(ids.map((id) => run("ctr", [...kill, id])))
  await scale(cluster, 0)
}

/** A loopback address that leads to the HTTP port of a node's current pod. */
export const httpAddress = async ({ api, forward }: Cluster, ordinal = 0): Promise<string> => {
  const { status } = await api.request<Pod>("GET", `/api/v1/namespaces/locks/pods/holdfast-${ordinal}`)
  return `127.0.0.1:${await forward(`${status.podIP ?? assert.fail("the pod has no address")}:8081`)}`
}

/** Sends a request to a node's HTTP port with the cluster key, and returns the JSON response. */
export const asOperator = async <A>(cluster: Cluster, method: string, path: string, body?: object): Promise<A> => {
  const { "cluster.pem": pem = "" } = await secret(cluster, "holdfast-cluster-key")
  const tls = { key: pem, cert: pem, ca: pem, servername: "holdfast", ALPNProtocols: operatorProtocols }
  const headers = { "content-type": "application/json" }
  const signal = AbortSignal.timeout(20_000)
  const sent = request(`https://${await httpAddress(cluster)}${path}`, { ...tls, method, headers, signal })
  const [response] = await once(sent.end(JSON.stringify(body)), "response")
  const content = await text(response)
  assert.ok(response.statusCode < 300, `${method} ${path}: ${content}`)
  return JSON.parse(content)
}

export const createAccount = (cluster: Cluster, account: string): Promise<unknown> =>
  eventually(() => asOperator(cluster, "POST", "/access/keys", { account, may: ["see"] }))

/** Waits until the release's only init Job has finished, and returns its output. */
export const initLog = async (): Promise<string> => {
  const job = await eventually(async () => {
    const [only, ...others] = (await kubectl("get", "jobs", "--namespace=locks", "--output=name")).match(/.*-init-.*/g)!
    assert.deepEqual(others, [])
    return only
  })
  await kubectl("wait", job, "--for=condition=complete", "--namespace=locks", timeout)
  return await kubectl("logs", job, "--namespace=locks")
}

/** The cluster ID in the marker of the init Job. */
export const markedCluster = async ({ api }: ControlPlane): Promise<string | undefined> =>
  (await readData(api, "locks", "configmaps", "holdfast-initialized"))["clusterId"]

export const accountNames = async (cluster: Cluster): Promise<ReadonlyArray<string>> => {
  const { accounts } = await eventually(() => asOperator<Accounts>(cluster, "GET", "/access/accounts"))
  return accounts.map(({ account }) => account).filter((account) => account !== "anonymous").toSorted()
}

/** An account's permissions, and its numbers of identities and keys. */
export const accessOf = async (cluster: Cluster, name: string): Promise<object> => {
  const { accounts } = await eventually(() => asOperator<Accounts>(cluster, "GET", "/access/accounts"))
  const { identities = [], keys, may } = accounts.find(({ account }) => account === name) ?? assert.fail(name)
  return { may, identities: identities.length, keys: keys.length }
}
