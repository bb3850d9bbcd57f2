/**
 * The installation that the Helm chart or the plain manifests create: a StatefulSet and its claims. The journal is the
 * ConfigMap `NAME-restore`. While the nodes are stopped, each volume is mounted by a maintenance pod.
 */
import { Effect, Schema, Struct } from "effect"
import { warn } from "../output/Print.ts"
import { type Installation, Journal, replicasMin, RestoreStopped, TokenCounter } from "./Installation.ts"
import { container, type Kubectl, parse } from "./Kubectl.ts"
import * as Volume from "./Volume.ts"

const Fields = Schema.Record(Schema.String, Schema.Unknown)

/** A struct that keeps its other fields, so that it can be copied into a new object. */
const open = <F extends Schema.Struct.Fields>(fields: F) => Schema.StructWithRest(Schema.Struct(fields), [Fields])

const listOf = <F extends Schema.Struct.Fields>(fields: F) =>
  Schema.Struct({ items: Schema.Array(Schema.Struct(fields)) })

const StatefulSet = Schema.Struct({
  metadata: Schema.Struct({ name: Schema.String }),
  spec: Schema.Struct({
    replicas: Schema.Int,
    template: Schema.Struct({
      metadata: open({ labels: Fields }),
      spec: open({ containers: Schema.Array(Fields), volumes: Schema.Array(Fields) })
    }),
    volumeClaimTemplates: Schema.Tuple([Schema.Struct({ metadata: Fields, spec: Fields })])
  }),
  status: Schema.Struct({ readyReplicas: Schema.optionalKey(Schema.Int) })
})
type StatefulSet = typeof StatefulSet.Type

const Claims = listOf({
  metadata: Schema.Struct({ name: Schema.String, deletionTimestamp: Schema.optionalKey(Schema.String) })
})

const Journals = listOf({
  metadata: Schema.Struct({ resourceVersion: Schema.String }),
  data: Schema.Struct({ journal: Schema.fromJsonString(Journal) })
})

/** The label of maintenance pods. Its value is the name of the StatefulSet. */
const maintenanceLabel = "holdfast-restore"

export const find = Effect.fnUntraced(function*(kubectl: Kubectl, name: string, exportDir: string) {
  const volumeOf = yield* Volume.makeFactory(kubectl, exportDir)
  const object = `statefulset/${name}`
  const read = kubectl.get(StatefulSet, object)
  const set = yield* read
  if (nodeContainerOf(set) === undefined) {
    return yield* new RestoreStopped({ message: `${object} has no container named ${container}. Check --statefulset` })
  }
  const scale = (replicas: number) => kubectl.run(["scale", object, `--replicas=${replicas}`])
  return {
    ...journalIn(kubectl, `${name}-restore`),
    size: Effect.map(read, ({ spec, status }) => ({ replicas: spec.replicas, ready: status.readyReplicas ?? 0 })),
    stop: scale(0).pipe(
      Effect.andThen(kubectl.run(["delete", "pods", `--selector=${maintenanceLabel}=${name}`])),
      Effect.andThen(kubectl.wait("delete", "pods", `--selector=app=${name}`))
    ),
    mount: (journal) => Effect.map(mount(kubectl, set, journal), (mounts) => mounts.map(volumeOf)),
    start: (replicas) =>
      Effect.andThen(scale(replicas), kubectl.wait(`jsonpath={.status.readyReplicas}=${replicas}`, object)),
    tokenCounter: Effect.flatMap(kubectl.exec(`${name}-0`, tokenCounterScript), parse(TokenCounter))
  } satisfies Installation
})

/** Reads the counter from a snapshot, because a restored cluster may not grant locks yet. */
const tokenCounterScript = `key=/etc/holdfast-key/cluster.pem
if [ -e $key ]; then export HOLDFAST_CLUSTER_KEY_FILE=$key; fi
trap 'rm -f /tmp/counter-$$' EXIT
holdfast snapshot save /tmp/counter-$$ >/dev/null
holdfast snapshot inspect /tmp/counter-$$ --json`

const journalIn = (kubectl: Kubectl, name: string): Pick<Installation, "readJournal" | "writeJournal"> => {
  let resourceVersion: string | undefined
  return {
    readJournal: Effect.map(
      kubectl.get(Journals, "configmaps", `--field-selector=metadata.name=${name}`),
      ({ items }) => {
        resourceVersion = items[0]?.metadata.resourceVersion
        return items[0]?.data.journal ?? null
      }
    ),
    writeJournal: Effect.fnUntraced(function*(journal) {
      resourceVersion = yield* kubectl.write(resourceVersion === undefined ? "create" : "replace", {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name, resourceVersion },
        data: { journal: JSON.stringify(journal) }
      })
    })
  }
}

const mount = Effect.fnUntraced(function*(kubectl: Kubectl, set: StatefulSet, { attempt, replicas }: Journal) {
  const { name } = set.metadata
  const existing = yield* ordinalsWithClaim(kubectl, name)
  const missing = Array.from({ length: replicasMin }, (_, ordinal) => ordinal).filter((at) => !existing.includes(at))
  const mountOf = (ordinal: number): Volume.Mount => ({
    nodeId: `${name}-${ordinal}`,
    claim: `data-${name}-${ordinal}`,
    isScaledAway: ordinal >= replicas,
    // With the attempt in the name, a superseded restore cannot use the pods of its successor.
    pod: `${name}-restore-${attempt}-${ordinal}`
  })
  const mounts = [...existing, ...missing].toSorted((a, b) => a - b).map(mountOf)
  const unmount = kubectl.run(["delete", "pods", ...mounts.map(({ pod }) => pod), "--ignore-not-found"])
  yield* Effect.addFinalizer(() => unmount.pipe(Effect.catch(({ message }) => warn(message))))
  // Existing volumes may be tied to their machines, so their pods are scheduled first.
  yield* startPods(kubectl, set, existing.map(mountOf))
  for (const ordinal of missing) yield* kubectl.write("create", claimOf(set, mountOf(ordinal)))
  yield* startPods(kubectl, set, missing.map(mountOf))
  return mounts
})

const ordinalsWithClaim = Effect.fnUntraced(function*(kubectl: Kubectl, name: string) {
  const ordinals: Array<number> = []
  for (const { metadata } of (yield* kubectl.get(Claims, "pvc")).items) {
    const [, owner, ordinal] = /^data-(.+)-(\d+)$/.exec(metadata.name) ?? []
    if (owner !== name) continue
    if (metadata.deletionTimestamp === undefined) ordinals.push(Number(ordinal))
    else yield* kubectl.wait("delete", `pvc/${metadata.name}`)
  }
  return ordinals
})

const startPods = Effect.fnUntraced(function*(kubectl: Kubectl, set: StatefulSet, mounts: ReadonlyArray<Volume.Mount>) {
  for (const each of mounts) yield* kubectl.write("create", podOf(set, each))
  for (const { claim, pod } of mounts) {
    const hint = `The pod that mounts ${claim} did not start; \`kubectl events\` shows why. If the volume is ` +
      "permanently lost, delete that claim."
    yield* Effect.mapError(
      kubectl.wait("condition=Ready", `pod/${pod}`),
      ({ message }) => new RestoreStopped({ message: `${hint}\n${message}` })
    )
  }
})

const nodeContainerOf = ({ spec }: StatefulSet) => spec.template.spec.containers.find(({ name }) => name === container)

const claimOf = (set: StatefulSet, { claim }: Volume.Mount): object => {
  const [{ metadata, spec }] = set.spec.volumeClaimTemplates
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { ...metadata, name: claim, labels: { app: set.metadata.name } },
    spec
  }
}

/**
 * The pod has the labels and scheduling rules of a node, so that a new volume is created where a node can use it. The
 * pod of a volume that was scaled away has neither, because there may no longer be a separate machine for it.
 */
const podOf = (set: StatefulSet, { claim, isScaledAway, pod }: Volume.Mount): object => {
  const { metadata, spec } = set.spec.template
  const labels = isScaledAway ? Struct.omit(metadata.labels, ["app"]) : metadata.labels
  const unused = ["args", "lifecycle", "livenessProbe", "ports", "readinessProbe", "startupProbe"]
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...metadata, name: pod, labels: { ...labels, [maintenanceLabel]: set.metadata.name } },
    spec: {
      ...isScaledAway ? Struct.omit(spec, ["affinity", "topologySpreadConstraints"]) : spec,
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      containers: [{ ...Struct.omit(nodeContainerOf(set)!, unused), command: ["sleep", "86400"] }],
      volumes: [...spec.volumes, { name: "data", persistentVolumeClaim: { claimName: claim } }]
    }
  }
}
