/**
 * The Kubernetes manifests: each has the fields that its published schema requires, and no unknown fields.
 */
import { assert, describe, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parse, parseAllDocuments } from "yaml"

const directory = join(import.meta.dirname, "../../deploy/kubernetes")
const read = (file: string) => readFileSync(join(directory, file), "utf8")

interface Manifest {
  readonly apiVersion: string
  readonly kind: string
}

const files = globSync("*.yaml", { cwd: directory }).filter((file) => file !== "kustomization.yaml").toSorted()

const manifests = files.flatMap((file) =>
  parseAllDocuments(read(file)).map((document) => ({ file, manifest: document.toJS() as Manifest }))
)

/** The package that has the schemas of this API. */
const schemasOf = (apiVersion: string) =>
  apiVersion.startsWith("monitoring.coreos.com/") ? "@kubernetes-models/prometheus-operator" : "kubernetes-models"

/**
 * Records which fields are read. Schemas allow unknown fields and Kubernetes drops them, so a misspelled field is
 * silently ignored. A validator reads every field that it knows, so an unread field is unknown.
 */
const observed = (value: unknown, path: string, unread: Set<string>): unknown => {
  if (typeof value !== "object" || value === null) return value
  const children = Object.entries(value).map(([key, child]) => {
    unread.add(`${path}/${key}`)
    return [key, observed(child, `${path}/${key}`, unread)] as const
  })
  const copy = Array.isArray(value) ? children.map(([, child]) => child) : Object.fromEntries(children)
  return new Proxy(copy, {
    get: (target, key, receiver) => {
      unread.delete(`${path}/${String(key)}`)
      return Reflect.get(target, key, receiver)
    }
  })
}

const faultsOf = async (manifest: Manifest): Promise<ReadonlyArray<string>> => {
  const { apiVersion, kind } = manifest
  const { [kind]: Model } = await import(`${schemasOf(apiVersion)}/${apiVersion}`)
  const unread = new Set<string>()
  try {
    Model.prototype.validate.call(observed(manifest, "", unread))
  } catch (error) {
    return [String(error)]
  }
  return [...unread].map((path) => `${path} is no field`)
}

/** Runs a pod's script. The stub `holdfast` returns these responses, or otherwise echoes its arguments. */
const run = (
  name: string,
  what: string,
  answers: { readonly members?: string; readonly status?: string } = {},
  disk: ReadonlyArray<string> = []
) => {
  const place = mkdtempSync(join(tmpdir(), "holdfast-pod-"))
  const program = (called: string, script: string) =>
    writeFileSync(join(place, called), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const { members = "", status = "" } = answers
  program("holdfast", `case $1 in members) echo '${members}';; status) echo '${status}';; *) echo "$@";; esac`)
  // The stubs return immediately and print how long they would take.
  program("sleep", "echo $1")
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
  const said = execFileSync("sh", [join(directory, "node.sh"), what], { env, encoding: "utf8" }).trim()
  const files = readdirSync(data)
  rmSync(place, { recursive: true })
  return { said, files }
}

describe("deploy/kubernetes", () => {
  it.each(manifests)("$file conforms to its schema: $manifest.kind", async ({ manifest }) => {
    assert.deepStrictEqual(await faultsOf(manifest), [])
  })

  it("validation detects an invalid value, a missing field and a misspelled field", async () => {
    const [set] = manifests.flatMap(({ manifest }) => manifest.kind === "StatefulSet" ? [manifest] : [])
    assert.isDefined(set)
    const changed = (change: (text: string) => string) => faultsOf(JSON.parse(change(JSON.stringify(set))))
    assert.match(String(await changed((text) => text.replace("\"replicas\":3", "\"replicas\":\"x\""))), /replicas/)
    assert.match(String(await changed((text) => text.replace("\"selector\"", "\"selectors\""))), /selector/)
    const [misspelled] = await changed((text) => text.replace("readinessProbe", "redinessProbe"))
    assert.strictEqual(misspelled, "/spec/template/spec/containers/0/redinessProbe is no field")
  })

  it("a pod cannot start without the cluster key, so a mistyped name cannot disable authentication", () => {
    const { spec: { template: { spec: pod } } } = parse(read("statefulset.yaml"))
    const { secret } = pod.volumes.find(({ name }: { readonly name: string }) => name === "key")
    assert.isUndefined(secret.optional)
    // The pod's script checks for this file, and continues if it is missing.
    assert.deepStrictEqual(secret.items, [{ key: "cluster.pem", path: "cluster.pem" }])
  })

  it.each([
    ["a starting pod bootstraps a cluster if no node has log entries", "", "\"lastLogIndex\": 0", false],
    ["a starting pod joins a cluster that has a leader", "\"leaderId\": \"holdfast-0\"", "", true],
    ["a starting pod joins a node that has restored a backup", "\"leaderId\": null", "\"lastLogIndex\": 42", true]
  ])("%s", (_does, members, status, joins) => {
    const { said } = run("holdfast-1", "start", { members, status })
    assert.match(said, /^start --node-id holdfast-1 --peers holdfast-0@holdfast-0.holdfast.locks.svc:9081,/)
    assert.strictEqual(said.includes("--join"), joins)
  })

  it.each([
    ["a pod that left erases its data at startup", "\"leaderId\": \"holdfast-0\", \"nodeId\": \"holdfast-0\"", []],
    ["a starting member pod keeps its data", "\"leaderId\": \"holdfast-0\", \"nodeId\": \"holdfast-3\"", [
      "left",
      "log"
    ]],
    ["a starting pod keeps its data without a leader", "\"leaderId\": null, \"nodeId\": \"holdfast-0\"", [
      "left",
      "log"
    ]],
    ["a starting pod keeps its data if no node responds", "", ["left", "log"]]
  ])("%s", (_does, members, kept) => {
    const { files, said } = run("holdfast-3", "start", { members }, ["left", "log"])
    assert.deepStrictEqual(files, kept)
    assert.match(said, /,holdfast-3@holdfast-3.holdfast.locks.svc:9081 --join$/)
  })

  it.each(["holdfast-0", "holdfast-3"])("the preStop hook of %s waits and ends within the grace period", (name) => {
    const { spec: { template: { spec: pod } } } = parse(read("statefulset.yaml"))
    const { said } = run(name, "leave")
    const seconds = said.split("\n").map(Number)
    assert.isAtLeast(seconds[0]!, 5)
    assert.isAtMost(seconds.reduce((sum, each) => sum + each, 10), pod.terminationGracePeriodSeconds)
  })

  it("the kustomization lists every manifest except the one for the Prometheus Operator", () => {
    const { resources }: { readonly resources: ReadonlyArray<string> } = parse(read("kustomization.yaml"))
    assert.sameMembers([...resources, "monitor.yaml"], files)
  })
})
