/**
 * The plain Kubernetes manifests and the pods' scripts. `npm run check -- kubernetes` tests the chart itself.
 */
import { assert, describe, it } from "@effect/vitest"
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parse, parseAllDocuments } from "yaml"
import { copies, regenerate } from "../../../scripts/kubernetes/GeneratedFiles.ts"
import { chartReadme } from "../../../scripts/kubernetes/ValuesTable.ts"
import { keys } from "../../../src/config/Settings.ts"
import { runSync } from "../../support/Process.ts"
import { type Manifest, schemaErrors } from "./Schemas.ts"

const directory = join(import.meta.dirname, "../../../deploy/kubernetes")
const read = (file: string) => readFileSync(join(directory, file), "utf8")

const files = globSync("*.yaml", { cwd: directory }).filter((file) => file !== "kustomization.yaml").toSorted()

const manifests = files.flatMap((file) =>
  parseAllDocuments(read(file)).map((document) => ({ file, manifest: document.toJS() as Manifest }))
)

interface Answers {
  readonly members?: string
  /** The status of the pod's own node on 127.0.0.1. Without it, the node is unreachable. */
  readonly ownStatus?: string
  readonly pods?: ReadonlyArray<number>
}

/** Runs a pod's script. The stub `holdfast` returns these responses, or otherwise echoes its arguments. */
const run = (
  name: string,
  what: string,
  answers: Answers = {},
  disk: ReadonlyArray<string> = []
) => {
  const place = mkdtempSync(join(tmpdir(), "holdfast-pod-"))
  const program = (called: string, script: string) =>
    writeFileSync(join(place, called), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const { members = "", ownStatus = "", pods = [] } = answers
  program(
    "holdfast",
    `case "$*" in
      "members list"*) echo '${members}';;
      status*127.0.0.1:7081) echo '${ownStatus}' | grep .;;
      *) echo "$@";;
    esac`
  )
  const records = pods.map((number) => `holdfast-${number}.holdfast.locks.svc`)
  program("getent", `printf '%s\\n' ${records.join(" ")} | grep -F "$2"`)
  // The stubs return immediately and print how long they would take. A second sleep fails, which ends a loop.
  program("sleep", `mkdir "${place}/slept" 2>/dev/null && echo $1`)
  program("timeout", "echo $1")
  const data = join(place, "data")
  mkdirSync(data)
  for (const file of disk) writeFileSync(join(data, file), "")
  const env = {
    PATH: `${place}:${process.env["PATH"]}`,
    HOSTNAME: name,
    POD_NAMESPACE: "locks",
    HOLDFAST_DATA_DIR: data
  }
  const { status: code, stderr, stdout } = runSync("sh", [join(directory, "node.sh"), what], { env })
  const files = readdirSync(data)
  rmSync(place, { recursive: true })
  if (code !== 0) throw new Error(stderr)
  return { said: stdout.trim(), files }
}

describe("deploy/kubernetes", () => {
  it.each(manifests)("$file conforms to its schema: $manifest.kind", async ({ manifest }) => {
    assert.deepStrictEqual(await schemaErrors(manifest), [])
  })

  it("validation detects an invalid value, a missing field and a misspelled field", async () => {
    const [set] = manifests.flatMap(({ manifest }) => manifest.kind === "StatefulSet" ? [manifest] : [])
    assert.isDefined(set)
    const changed = (change: (text: string) => string) => schemaErrors(JSON.parse(change(JSON.stringify(set))))
    assert.match(String(await changed((text) => text.replace("\"replicas\":3", "\"replicas\":\"x\""))), /replicas/)
    assert.match(String(await changed((text) => text.replace("\"selector\"", "\"selectors\""))), /selector/)
    const [misspelled] = await changed((text) => text.replace("readinessProbe", "redinessProbe"))
    assert.strictEqual(misspelled, "/spec/template/spec/containers/0/redinessProbe is an unknown field")
  })

  it("pods require the cluster key, so a mistyped Secret name cannot disable authentication", () => {
    const { spec: { template: { spec: pod } } } = parse(read("statefulset.yaml"))
    const { secret } = pod.volumes.find(({ name }: { readonly name: string }) => name === "key")
    assert.isUndefined(secret.optional)
    // The pod's script checks for this file, and continues if it is missing.
    assert.deepStrictEqual(secret.items, [{ key: "cluster.pem", path: "cluster.pem" }])
  })

  it("scaling down or deleting the StatefulSet keeps the volumes", () => {
    const { persistentVolumeClaimRetentionPolicy } = parse(read("statefulset.yaml")).spec
    assert.deepStrictEqual(persistentVolumeClaimRetentionPolicy, { whenScaled: "Retain", whenDeleted: "Retain" })
  })

  it.each<readonly [string, ReadonlyArray<number>, string, ReadonlyArray<string>]>([
    ["removes the additional members that have no pod", [0, 1, 2], "\"holdfast-0\"", ["holdfast-3", "holdfast-4"]],
    ["never removes pods 0 to 2", [0, 3, 4], "\"holdfast-0\"", []],
    ["removes no member while DNS is down", [], "\"holdfast-0\"", []],
    ["removes no member without a leader", [0, 1, 2], "null", []]
  ])("the first pod %s", (_title, pods, leader, removed) => {
    const members = [`"leaderId": ${leader}`, ...[0, 1, 2, 3, 4].map((number) => `"nodeId": "holdfast-${number}"`)]
    const { said } = run("holdfast-0", "remove_absent_members", { members: members.join("\n"), pods })
    assert.deepStrictEqual([...said.matchAll(/^members remove (\S+)/gm)].map(([, name]) => name), [...removed])
  })

  it("pods 0 to 2 start without --join, so that they can take part in init", () => {
    const peers = [0, 1, 2].map((number) => `holdfast-${number}@holdfast-${number}.holdfast.locks.svc:9081`)
    assert.strictEqual(run("holdfast-2", "start").said, `start --node-id holdfast-2 --peers ${peers.join()}`)
  })

  it.each([
    ["a removed pod deletes its log", "\"leaderId\": \"holdfast-0\", \"nodeId\": \"holdfast-0\"", false],
    ["a pod that failed to leave keeps its log", "\"leaderId\": \"holdfast-0\", \"nodeId\": \"holdfast-3\"", true],
    ["a pod keeps its log if there is no leader", "\"leaderId\": null, \"nodeId\": \"holdfast-0\"", true],
    ["a pod keeps its log if no node responds", "", true]
  ])("%s, and keeps the issuers' keys", (_title, members, keepsLog) => {
    const { files, said } = run("holdfast-3", "start", { members }, ["issuer-keys.json", "log"])
    assert.deepStrictEqual(files, ["issuer-keys.json", ...keepsLog ? ["log"] : []])
    assert.match(said, /,holdfast-3@holdfast-3.holdfast.locks.svc:9081 --join$/)
  })

  it.each(["holdfast-0", "holdfast-3"])("the preStop hook of %s waits 5 s, and leaves 40 s to stop", (name) => {
    const { spec: { template: { spec: pod } } } = parse(read("statefulset.yaml"))
    const { said } = run(name, "leave")
    const seconds = said.split("\n").map(Number)
    assert.isAtLeast(seconds[0]!, 5)
    assert.isAtMost(seconds.reduce((sum, each) => sum + each, 40), pod.terminationGracePeriodSeconds)
  })

  it.each([
    ["waits", { nodeId: "holdfast-2", cause: "link", peer: "holdfast-1" }],
    ["does not wait", { nodeId: "holdfast-2", cause: "link", peer: "holdfast-0" }],
    ["does not wait", { nodeId: "holdfast-0", cause: "link", peer: "holdfast-1" }],
    ["does not wait", { nodeId: "holdfast-2", cause: "link" }],
    ["does not wait", { nodeId: "holdfast-2", cause: "disk" }]
  ])("the preStop hook of holdfast-0 %s during the diagnosis %j", (expected, fields) => {
    const diagnoses = [{ nodeId: "holdfast-0", cause: "cpu", message: "" }, { ...fields, message: "any wording" }]
    const ownStatus = JSON.stringify({ nodes: [{ nodeId: "holdfast-0", diagnoses }] }, null, 2)
    assert.strictEqual(
      run("holdfast-0", "await_links", { ownStatus }).said === "" ? "does not wait" : "waits",
      expected
    )
  })

  it("the kustomization lists every manifest except the ServiceMonitor", () => {
    const { resources }: { readonly resources: ReadonlyArray<string> } = parse(read("kustomization.yaml"))
    assert.sameMembers([...resources, "monitor.yaml"], files)
  })
})

describe("deploy/helm", () => {
  const project = (path: string) => readFileSync(join(directory, "../..", path), "utf8")

  it.each(Object.entries(copies))("%s is a current copy of %s", (copy, source) => {
    assert.strictEqual(project(copy), project(source), `run ${regenerate}`)
  })

  it("the values schema lists every node setting that the chart does not set itself", () => {
    const ports = ["httpPort", "rpcPort", "raftPort", "redisPort", "etcdPort"]
    const setByChart = ["nodeId", "host", "peers", "dataDir", "clusterKeyFile", "bootstrap", "insecure", ...ports]
    const { properties: { settings } } = JSON.parse(project("deploy/helm/holdfast/values.schema.json"))
    assert.sameMembers([...settings.propertyNames.enum, ...setByChart], [...keys])
  })

  it("the README lists the current values", () => {
    assert.strictEqual(project("deploy/helm/holdfast/README.md"), chartReadme(regenerate), `run ${regenerate}`)
  })

  it("the chart has the version of the package", () => {
    const { version } = JSON.parse(project("package.json"))
    assert.include(parse(project("deploy/helm/holdfast/Chart.yaml")), { version, appVersion: version })
  })
})
