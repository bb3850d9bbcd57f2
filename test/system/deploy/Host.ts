/**
 * A host with Holdfast containers that find each other only by name. Each start assigns a new address, and the name
 * resolves to it only when the test updates it, as with cluster DNS.
 */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { limits, podman } from "../../support/Podman.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { buildImage, image } from "./Image.ts"

export interface Container {
  readonly name: string
  /** All names that resolve to the container. Several containers may share a name. */
  readonly names: ReadonlyArray<string>
  /** More flags of `podman run`. */
  readonly flags?: ReadonlyArray<string>
  /** Arguments of `holdfast`, or of the entry point that a flag names. */
  readonly args: ReadonlyArray<string>
}

/** As compose.yaml and the manifests run a node. */
const locked = ["--read-only", "--tmpfs", "/tmp", "--cap-drop", "ALL", "--security-opt", "no-new-privileges"]

/** Timeouts long enough that a busy machine causes no election. */
const calm = ["--env", "HOLDFAST_ELECTION_MILLIS_MIN=2000", "--env", "HOLDFAST_ELECTION_MILLIS_MAX=4000"]

export const makeHost = Effect.gen(function*() {
  yield* buildImage
  const directory = yield* tempDir
  const network = `holdfast-${process.pid}`
  const hosts = join(directory, "hosts")
  const addresses = new Map<string, ReadonlyArray<string>>()
  const volumes = new Set<string>()
  const publish = () => writeFileSync(hosts, ["127.0.0.1 localhost", ...[...addresses.values()].flat(), ""].join("\n"))
  publish()
  // The network has no external route.
  yield* Effect.acquireRelease(
    podman("network", "create", "--internal", "--disable-dns", network),
    () => Effect.ignore(podman("network", "rm", "--force", network))
  )
  yield* Effect.addFinalizer(() => Effect.ignore(podman("volume", "rm", "--force", ...volumes)))
  const remove = (name: string) => {
    addresses.delete(name)
    publish()
    return podman("rm", "--force", "--time", "0", name)
  }
  /** The container's address, to which its names resolve from now on. */
  const start = Effect.fnUntraced(function*({ args, flags = [], name, names }: Container) {
    const volume = `${network}-${name}`
    volumes.add(volume)
    const mounts = ["--volume", `${hosts}:/etc/hosts:ro`, "--volume", `${volume}:/var/lib/holdfast`]
    const place = ["--name", name, "--hostname", name, "--network", network, "--dns", "127.0.0.1", ...mounts]
    yield* podman("run", "--detach", ...place, ...locked, ...limits, ...calm, ...flags, image, ...args)
    const address = yield* podman(
      "inspect",
      "--format",
      "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}",
      name
    )
    addresses.set(name, names.map((one) => `${address} ${one}`))
    publish()
    return address
  })
  return {
    start: (container: Container) =>
      Effect.acquireRelease(start(container), () => Effect.ignore(remove(container.name))),
    restart: (container: Container) => Effect.andThen(remove(container.name), start(container)),
    remove,
    loseVolume: (name: string) => podman("volume", "rm", `${network}-${name}`)
  }
})

/** Runs a command of `holdfast` in a container. */
export const holdfast = (name: string, ...args: ReadonlyArray<string>) => podman("exec", name, "holdfast", ...args)

interface Status {
  readonly nodeId: string
  readonly state: string
  readonly leaderId: string | null
  readonly members: ReadonlyArray<{ readonly nodeId: string; readonly voter: boolean }>
}

/** The status of every node that this node can reach. */
const statuses = (name: string) =>
  Effect.map(holdfast(name, "status", "--json"), (text) => {
    const { nodes }: { readonly nodes: ReadonlyArray<{ readonly status: Status | null }> } = JSON.parse(text)
    return nodes.flatMap(({ status }) => status ?? [])
  })

/** Waits until this many nodes are voters with the same leader, and returns the leader's name. */
export const settled = (name: string, count: number) =>
  until(
    `${count} nodes have a leader, as ${name} sees them`,
    Effect.flatMap(statuses(name), (all) => {
      const [leader] = all.map(({ leaderId }) => leaderId)
      const isWhole = all.length === count &&
        all.every(({ leaderId, members }) =>
          leaderId === leader && members.length === count && members.every(({ voter }) => voter)
        )
      return isWhole && leader ? Effect.succeed(leader) : Effect.fail(JSON.stringify(all.map(seen)))
    }),
    120_000
  )

const seen = ({ leaderId, members, nodeId }: Status) =>
  `${nodeId} follows ${leaderId}, of ${members.map((member) => `${member.nodeId}${member.voter ? "" : "?"}`)}`
