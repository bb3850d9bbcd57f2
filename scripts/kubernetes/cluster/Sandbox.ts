/**
 * Runs a pod's container with bubblewrap: its own command, environment, user and volumes, on a read-only root. The
 * image is this machine's /usr with the packed project, laid out as in the Dockerfile.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { ApiServer } from "../ApiServer.ts"
import type { Claim, Data, FieldRef, Pod, Selection, VolumeSource } from "./Objects.ts"

export interface Machine {
  readonly api: ApiServer
  /** Contains the unpacked `package`, the `hosts` file and all volumes. */
  readonly directory: string
}

/** The keys of a ConfigMap or a Secret, decoded. */
export const readData = async (
  api: ApiServer,
  namespace: string,
  kind: "configmaps" | "secrets",
  name: string
): Promise<Readonly<Record<string, string>>> => {
  const { data = {} } = await api.request<Data>("GET", `/api/v1/namespaces/${namespace}/${kind}/${name}`)
  return kind === "secrets" ? Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)])) : data
}

/** A claim that is deleted and created again gets an empty directory. */
export const claimDirectory = async ({ api, directory }: Machine, namespace: string, name: string): Promise<string> => {
  const { metadata } = await api.request<Claim>("GET", `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`)
  return join(directory, "claims", metadata.uid)
}

/** Creates a claim, and returns its directory. */
export const createClaim = async (machine: Machine, namespace: string, name: string): Promise<string> => {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } }
  const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims`
  await machine.api.request("POST", path, { metadata: { name }, spec })
  const directory = await claimDirectory(machine, namespace, name)
  mkdirSync(directory, { recursive: true })
  return directory
}

const unsupported = (what: unknown): never => {
  throw new Error(`cannot run a pod with ${JSON.stringify(what)}`)
}

const fieldOf = ({ metadata }: Pod, ref: FieldRef): string =>
  ref.fieldPath === "metadata.namespace" ? metadata.namespace : unsupported(ref)

type Files = ReadonlyArray<readonly [path: string, content: string]>

const filesOf = async (api: ApiServer, pod: Pod, source: VolumeSource): Promise<Files> => {
  const { namespace } = pod.metadata
  const select = async (kind: "configmaps" | "secrets", { items, name }: Selection): Promise<Files> => {
    const data = await readData(api, namespace, kind, name)
    return items?.map(({ key, path }) => [path, data[key] ?? unsupported({ name, key })]) ?? Object.entries(data)
  }
  const { configMap, downwardAPI, projected, secret, serviceAccountToken: token } = source
  if (configMap) return await select("configmaps", configMap)
  if (secret) return await select("secrets", { ...secret, name: secret.secretName })
  if (token) return [[token.path, await api.token(namespace, pod.spec.serviceAccountName, token)]]
  if (downwardAPI) return downwardAPI.items.map(({ fieldRef, path }) => [path, fieldOf(pod, fieldRef)])
  if (projected) return (await Promise.all(projected.sources.map((each) => filesOf(api, pod, each)))).flat()
  return source.emptyDir || source.persistentVolumeClaim ? [] : unsupported(source)
}

const mountFlags = async (machine: Machine, pod: Pod): Promise<ReadonlyArray<string>> => {
  const { api, directory } = machine
  const mounts = (pod.spec.containers[0].volumeMounts ?? []).map(async ({ mountPath, name }) => {
    const volume = pod.spec.volumes?.find((each) => each.name === name) ?? unsupported(name)
    const claim = volume.persistentVolumeClaim?.claimName
    const path = claim === undefined
      ? join(directory, pod.metadata.uid, name)
      : await claimDirectory(machine, pod.metadata.namespace, claim)
    mkdirSync(path, { recursive: true })
    for (const [file, content] of await filesOf(api, pod, volume)) writeFileSync(join(path, file), content)
    return [claim !== undefined || volume.emptyDir ? "--bind" : "--ro-bind", path, mountPath]
  })
  return (await Promise.all(mounts)).flat()
}

const imageFlags = (directory: string): ReadonlyArray<string> => {
  // Names resolve only through the hosts file, and to all of their addresses.
  const resolver = { "nsswitch.conf": "hosts: files\n", "host.conf": "multi on\n" }
  return [
    ["/usr", "/bin", "/lib", "/lib64"].flatMap((path) => ["--ro-bind-try", path, path]),
    ["--ro-bind", "/proc", "/proc", "--dev", "/dev", "--tmpfs", "/usr/local"],
    ["--ro-bind", join(directory, "package"), "/opt/holdfast"],
    ["--ro-bind", process.execPath, "/usr/local/bin/node"],
    ["--symlink", "/opt/holdfast/bin/holdfast.js", "/usr/local/bin/holdfast"],
    Object.entries(resolver).flatMap(([name, content]) => {
      if (!existsSync(join(directory, name))) writeFileSync(join(directory, name), content)
      return ["--ro-bind", join(directory, name), `/etc/${name}`]
    }),
    ["--ro-bind", join(directory, "hosts"), "/etc/hosts"]
  ].flat()
}

const environmentOf = (pod: Pod, address: string): ReadonlyArray<readonly [string, string]> => [
  ["PATH", "/usr/local/bin:/usr/bin:/bin"],
  ["HOSTNAME", pod.metadata.name],
  ["KUBERNETES_SERVICE_HOST", "127.0.0.1"],
  ["KUBERNETES_SERVICE_PORT", "443"],
  ["HOLDFAST_DATA_DIR", "/var/lib/holdfast"],
  // These pods share one network namespace, so a pod's address replaces the wildcard and loopback addresses.
  ["HOLDFAST_HOST", address],
  ...(pod.spec.containers[0].env ?? []).map(({ name, value = "", valueFrom }) =>
    [
      name,
      valueFrom === undefined ? value.replace(/^127\.0\.0\.1:/, `${address}:`) : fieldOf(pod, valueFrom.fieldRef)
    ] as const
  )
]

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`

/** A shell script that runs its arguments in the container whose main process has this ID, as `kubectl exec` does. */
export const execScript = (pod: Pod, address: string, pid: number): string => {
  const variables = environmentOf(pod, address).map((variable) => quoted(variable.join("=")))
  return `exec nsenter --target ${pid} --mount --pid /usr/bin/env -i ${variables.join(" ")} "$@"\n`
}

/** Creates the pod's volumes, and returns the arguments of `bwrap`. Rejects while a volume's source is missing. */
export const prepareSandbox = async (machine: Machine, pod: Pod, address: string): Promise<ReadonlyArray<string>> =>
  [
    ["--unshare-user", "--unshare-pid", "--as-pid-1", "--die-with-parent", "--clearenv", "--cap-drop", "ALL"],
    ["--uid", `${pod.spec.securityContext.runAsUser}`],
    environmentOf(pod, address).flatMap((variable) => ["--setenv", ...variable]),
    imageFlags(machine.directory),
    await mountFlags(machine, pod),
    ["--remount-ro", "/", "--chdir", "/", "--"],
    pod.spec.containers[0].command
  ].flat()
