/**
 * The installation that the Helm chart or the plain manifests create: a StatefulSet and its claims. The journal is the
 * ConfigMap `NAME-restore`. While the nodes are stopped, each volume is mounted by a maintenance pod.
 *
 * Every call first checks the StatefulSet's UID, because the StatefulSet can be recreated, and a context can be
 * redefined to refer to another Kubernetes cluster.
 */
import { Effect, Exit, type FileSystem, Schema, Struct } from "effect"
import { warn } from "../output/Print.ts"
import { fail, type Installation, Journal, replicasMin, RestoreStopped } from "./Installation.ts"
import { container, type Kubectl } from "./Kubectl.ts"
import * as NodeSnapshots from "./NodeSnapshots.ts"
import * as Volume from "./Volume.ts"

const Fields = Schema.Record(Schema.String, Schema.Unknown)

/** A struct that keeps its other fields, so that it can be copied into a new object. */
const open = <F extends Schema.Struct.Fields>(fields: F) => Schema.StructWithRest(Schema.Struct(fields), [Fields])

const listOf = <F extends Schema.Struct.Fields>(fields: F) =>
  Schema.Struct({ items: Schema.Array(Schema.Struct(fields)) })

const StatefulSet = Schema.Struct({
  metadata: Schema.Struct({ name: Schema.String, uid: Schema.String }),
  spec: Schema.Struct({
    replicas: Schema.Int,
    persistentVolumeClaimRetentionPolicy: Schema.optionalKey(Fields),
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
  metadata: Schema.Struct({
    name: Schema.String,
    uid: Schema.String,
    deletionTimestamp: Schema.optionalKey(Schema.String),
    ownerReferences: Schema.optionalKey(Schema.Array(Schema.Struct({ kind: Schema.String })))
  })
})

const Journals = listOf({
  metadata: Schema.Struct({ resourceVersion: Schema.String }),
  data: Schema.Struct({ journal: Schema.fromJsonString(Journal) })
})

/** The label of maintenance pods. Its value is the name of the StatefulSet. */
const maintenanceLabel = "holdfast-restore"

export const find = Effect.fnUntraced(function*(unchecked: Kubectl, name: string, exportDir: string) {
  const object = `statefulset/${name}`
  const set = yield* unchecked.get(StatefulSet, object)
  if (nodeContainerOf(set) === undefined) {
    return yield* fail(`${object} has no container named ${container}. Check --statefulset`)
  }
  const read = Effect.filterOrElse(
    unchecked.get(StatefulSet, object),
    ({ metadata }) => metadata.uid === set.metadata.uid,
    () => fail(`${object} is not the one that this command inspected: it was recreated, or the context was redefined.`)
  )
  const kubectl = unchecked.requiring(read)
  const services = yield* Effect.context<FileSystem.FileSystem>()
  const volumeOf = yield* Volume.makeFactory(kubectl, exportDir)
  const requireRetention = Effect.flatMap(read, (current) => checkRetention(kubectl, current))
  const scaleArgs = (replicas: number) => ["scale", object, `--replicas=${replicas}`]
  return {
    ...journalIn(kubectl, `${name}-restore`),
    target: { context: kubectl.options.context, namespace: kubectl.options.namespace, name },
    size: Effect.map(read, ({ spec, status }) => ({ replicas: spec.replicas, ready: status.readyReplicas ?? 0 })),
    claims: claimsOf(kubectl, name),
    snapshots: (replicas) => Effect.provideContext(NodeSnapshots.snapshots(kubectl, name, replicas), services),
    requireRetention,
    scale: (replicas) =>
      Effect.andThen(replicas === 0 ? requireRetention : Effect.void, kubectl.run(scaleArgs(replicas))),
    scaleCommand: (replicas) => kubectl.commandLine(scaleArgs(replicas)),
    awaitStopped: Effect.andThen(
      kubectl.run(["delete", "pods", `--selector=${maintenanceLabel}=${name}`]),
      kubectl.wait("delete", "pods", `--selector=app=${name}`)
    ),
    mount: (journal) => Effect.map(mount(kubectl, set, journal), (mounts) => mounts.map(volumeOf)),
    awaitReady: (replicas) => kubectl.wait(`jsonpath={.status.readyReplicas}=${replicas}`, object),
    tokenCounter: NodeSnapshots.tokenCounter(kubectl, `${name}-0`)
  } satisfies Installation
})

const claimsOf = (kubectl: Kubectl, setName: string) =>
  Effect.map(
    kubectl.get(Claims, "pvc"),
    ({ items }) =>
      items.flatMap(({ metadata: { deletionTimestamp, name, ownerReferences = [], uid } }) => {
        const [, owner, ordinal] = /^data-(.+)-(\d+)$/.exec(name) ?? []
        if (owner !== setName) return []
        const isOwnedByPod = ownerReferences.some(({ kind }) => kind === "Pod")
        return [{ name, uid, ordinal: Number(ordinal), isTerminating: deletionTimestamp !== undefined, isOwnedByPod }]
      })
  )

const checkRetention = Effect.fnUntraced(function*(kubectl: Kubectl, { metadata: { name }, spec }: StatefulSet) {
  if (spec.persistentVolumeClaimRetentionPolicy?.["whenScaled"] === "Delete") {
    const patch = JSON.stringify({ spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: "Retain" } } })
    return yield* fail(
      "Scaling down would delete the claims, because the StatefulSet has `whenScaled: Delete`. To retain them, run:" +
        `\n  ${kubectl.commandLine(["patch", `statefulset/${name}`, "--patch", patch])}`
    )
  }
  const owned = (yield* claimsOf(kubectl, name)).find(({ isOwnedByPod }) => isOwnedByPod)
  if (owned === undefined) return
  return yield* fail(`Scaling down would delete ${owned.name}, because a pod owns it. Remove that owner reference.`)
})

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
    ordinal,
    nodeId: `${name}-${ordinal}`,
    claim: `data-${name}-${ordinal}`,
    isScaledAway: ordinal >= replicas,
    // With the attempt in the name, a superseded restore cannot use the pods of its successor.
    pod: `${name}-restore-${attempt}-${ordinal}`
  })
  const mounts = [...existing, ...missing].toSorted((a, b) => a - b).map(mountOf)
  yield* Effect.addFinalizer((exit) => unmount(Exit.hasInterrupts(exit) ? kubectl.within(15_000) : kubectl, mounts))
  // Existing volumes may be tied to their machines, so their pods are scheduled first.
  yield* startPods(kubectl, set, existing.map(mountOf))
  for (const ordinal of missing) yield* kubectl.write("create", claimOf(set, mountOf(ordinal)))
  yield* startPods(kubectl, set, missing.map(mountOf))
  return mounts
})

const unmount = (kubectl: Kubectl, mounts: ReadonlyArray<Volume.Mount>) => {
  const args = ["delete", "pods", ...mounts.map(({ pod }) => pod), "--ignore-not-found"]
  const hint = `The temporary pods may prevent the nodes from starting. To delete them:\n  ${kubectl.commandLine(args)}`
  return kubectl.run(args).pipe(Effect.catch(({ message }) => warn(`${message}\n${hint}`)))
}

const ordinalsWithClaim = Effect.fnUntraced(function*(kubectl: Kubectl, name: string) {
  const ordinals: Array<number> = []
  for (const claim of yield* claimsOf(kubectl, name)) {
    if (claim.isTerminating) yield* kubectl.wait("delete", `pvc/${claim.name}`)
    else ordinals.push(claim.ordinal)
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
