/**
 * How the Kubernetes manifests behave as pods are added and removed. The test acts as the kubelet: it runs the
 * StatefulSet's commands, hooks and probes, gives each pod a new address, and updates DNS after the pod has started.
 */
import { afterAll, assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parse } from "yaml"
import { podman } from "../../support/Podman.ts"
import { has } from "../../support/Prerequisite.ts"
import { outputSync } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"
import { type Container, holdfast, makeHost, settled } from "./Host.ts"
import { prerequisites } from "./Image.ts"

const directory = join(import.meta.dirname, "../../../deploy/kubernetes")

const { spec: { template: { spec: pod } } } = parse(readFileSync(join(directory, "statefulset.yaml"), "utf8"))
const { command, lifecycle, readinessProbe }: {
  readonly command: ReadonlyArray<string>
  readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: ReadonlyArray<string> } } }
  readonly readinessProbe: { readonly httpGet: { readonly path: string } }
} = pod.containers[0]

const nameOf = (number: number) => `holdfast-${number}`

const outside = mkdtempSync(join(tmpdir(), "holdfast-outside-"))
chmodSync(outside, 0o777)

afterAll(() => rmSync(outside, { recursive: true }))

/** The mount of the pods' Secret. It is empty until the test creates the cluster key. */
const secret = join(outside, "secret")
mkdirSync(secret)

const keyFile = join(secret, "cluster.pem")

const makeClusterKey = Effect.sync(() => {
  outputSync(process.execPath, [join(directory, "../../bin/holdfast.js"), "cluster-key", "new", keyFile])
  chmodSync(keyFile, 0o444)
})

const script = join(directory, "node.sh")

const podOf = (number: number): Container => ({
  name: nameOf(number),
  names: ["holdfast", "holdfast.locks.svc"].flatMap((service) => [`${nameOf(number)}.${service}`, service]),
  flags: [
    "--env=POD_NAMESPACE=locks",
    // The cluster starts without a key, and never enables authentication.
    "--env=HOLDFAST_INSECURE=true",
    `--volume=${script}:/etc/holdfast/node.sh:ro`,
    `--volume=${secret}:/etc/holdfast-key:ro`,
    `--entrypoint=${command[0]}`
  ],
  args: command.slice(1)
})

const isReady = (name: string) => {
  const ask = `fetch("http://127.0.0.1:8081${readinessProbe.httpGet.path}").then(({ ok }) => process.exit(ok ? 0 : 1))`
  return Effect.as(podman("exec", name, "node", "-e", ask), true)
}

const untilReady = (number: number) => until(`${nameOf(number)} is ready`, isReady(nameOf(number)), 120_000)

/** If the node exits by itself, the hook may be terminated with it. */
const stop = (number: number) =>
  Effect.andThen(
    Effect.ignore(podman("exec", nameOf(number), ...lifecycle.preStop.exec.command)),
    podman("stop", "--time", `${pod.terminationGracePeriodSeconds}`, nameOf(number))
  )

/** The Raft addresses in the membership. */
const addresses = Effect.map(holdfast(nameOf(0), "members", "list", "--json"), (text) => {
  const { members }: { readonly members: ReadonlyArray<{ readonly raft: string }> } = JSON.parse(text)
  return members.map(({ raft }) => raft).toSorted()
})

const together = { concurrency: "unbounded", discard: true } as const

it.live.runIf(has(...prerequisites))(
  "A lock stays held while pods are replaced and scaled",
  () =>
    Effect.gen(function*() {
      const { loseVolume, remove, restart, start } = yield* makeHost
      const update = (number: number) =>
        Effect.andThen(Effect.andThen(stop(number), restart(podOf(number))), untilReady(number))
      yield* Effect.forEach([0, 1, 2], (number) => start(podOf(number)), together)
      yield* holdfast(nameOf(0), "init", "--wait=2m")
      yield* settled(nameOf(0), 3)
      yield* start({
        name: "holder",
        names: ["holder"],
        flags: ["--env", "HOLDFAST_NODES=holdfast:7081"],
        args: ["run", "kept", "--ttl", "2m", "--", "sleep", "3600"]
      })
      const locks = Effect.map(holdfast(nameOf(0), "locks", "--json"), (text) => JSON.parse(text).locks)
      const token = Effect.map(locks, ([lock]) => lock?.holders[0]?.token ?? null)
      const held = yield* until("the lock is held", token, 120_000)

      // A volume is lost.
      yield* remove(nameOf(1))
      yield* loseVolume(nameOf(1))
      yield* start(podOf(1))
      yield* settled(nameOf(0), 3)

      // A rolling update that also introduces the cluster key.
      yield* makeClusterKey
      yield* Effect.forEach([2, 1, 0], update, { discard: true })
      yield* settled(nameOf(0), 3)
      assert.deepStrictEqual(yield* addresses, [0, 1, 2].map((number) => `holdfast-${number}.holdfast.locks.svc:9081`))
      const environment = `fs.readFileSync("/proc/1/environ", "latin1")`
      assert.include(yield* podman("exec", nameOf(0), "node", "-p", environment), "HOLDFAST_CLUSTER_KEY_FILE=/etc/")

      // Scale from three to five pods, and update one of them.
      yield* Effect.forEach([3, 4], (number) => start(podOf(number)), together)
      yield* settled(nameOf(0), 5)
      yield* update(4)
      yield* settled(nameOf(0), 5)

      // Scale back to three, and delete the volumes.
      yield* Effect.forEach([4, 3], (number) => Effect.andThen(stop(number), remove(nameOf(number))), together)
      yield* Effect.forEach([4, 3], (number) => loseVolume(nameOf(number)))
      yield* settled(nameOf(0), 3)
      assert.deepStrictEqual(
        (yield* locks).map(({ holders }: { holders: ReadonlyArray<{ token: number }> }) =>
          holders.map(({ token }) => token)
        ),
        [[held]]
      )
    }).pipe(Effect.scoped)
)
