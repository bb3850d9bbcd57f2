/**
 * Runs the selected situations on old nodes and on new nodes.
 */
import { Array, Console, Effect, Record } from "effect"
import * as Adapter from "../../test/support/adapters/Adapter.ts"
import { buildAdapters, type Language, type Version } from "../../test/support/adapters/ReleasedPrograms.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import * as HAProxy from "../../test/support/servers/HAProxy.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { launcherOf } from "../standing/Systems.ts"
import { Application, type Slot } from "./Application.ts"
import { makeAuthentication } from "./Authentication.ts"
import { renewInTurn } from "./HttpClient.ts"
import { type Situation, situations, type Stage } from "./Situations.ts"
import type { Age, Row } from "./Verdict.ts"

const serialRenewals = "serial-renewals"

export const situationNames = [...Record.keys(situations), serialRenewals]

interface Package {
  readonly language: Language
  readonly age: Age
  readonly program: Adapter.Program
}

export interface Builds {
  readonly launchers: Readonly<Record<Age, string>>
  readonly packages: ReadonlyArray<Package>
}

const ages = ["old", "new"] as const

export const build = Effect.fnUntraced(function*(
  versions: Readonly<Record<Age, Version>>,
  languages: ReadonlyArray<Language>
) {
  const packages = yield* Effect.forEach(
    ages,
    (age) => Effect.map(buildAdapters(versions[age], languages), Array.map((built): Package => ({ ...built, age })))
  )
  const launchers = yield* Effect.all(Record.map(versions, (version) => launcherOf(version)))
  return { launchers, packages: packages.flat() } satisfies Builds
})

const startCluster = Effect.fnUntraced(function*(launcher: string, size = 3, flags?: ReadonlyArray<string>) {
  const nodes = yield* Cluster.make(Array.replicate({ ...Cluster.loopback, launcher }, size), flags)
  yield* Effect.forEach(nodes, ({ ready }) => ready)
  return nodes
})

const portsFor = Effect.fnUntraced(function*({ balancer }: Situation, nodes: ReadonlyArray<TestNode>) {
  const ports = nodes.map(({ httpPort }) => httpPort)
  if (balancer === undefined) return ports
  const address = yield* HAProxy.start({ ...balancer, upstreams: ports.map((port) => `127.0.0.1:${port}`) })
  return [Number(address.split(":")[1])]
})

/** Starts a process, and acquires a lock so that the situation does not measure the loading of code. */
const startApplication = Effect.fnUntraced(function*(
  { age, language, program }: Package,
  slot: Slot,
  situation: Situation,
  nodes: ReadonlyArray<TestNode>,
  key: string | undefined
) {
  const [command, ...args] = [...yield* situation.launcher ?? Effect.succeed([]), program.command, ...program.args]
  const env = { ...program.env, ...situation.variables, ...key !== undefined && { HOLDFAST_KEY: key } }
  const adapter = yield* Adapter.start({ command: command!, args, env })
  const application = new Application(adapter, `${language}/${age}`, slot)
  if (key !== undefined) application.scheme = "https"
  const client = adapter.open(nodes.map(({ httpPort }) => `${application.scheme}://127.0.0.1:${httpPort}`))
  yield* Effect.scoped(Effect.flatMap(client, (opened) => application.cycle(opened, 30_000)))
  yield* application.routeTo(yield* portsFor(situation, nodes))
  return application
})

const runPackages = Effect.fnUntraced(function*(builds: Builds, name: keyof typeof situations, nodes: Age) {
  const situation: Situation = situations[name]
  const authentication = situation.requiresKey && (yield* makeAuthentication)
  const cluster = yield* startCluster(builds.launchers[nodes], situation.nodeCount, authentication?.flags)
  const key = authentication && (yield* authentication.createKey(cluster[0]!))
  const concurrently = { concurrency: "unbounded" } as const
  const applications = yield* Effect.forEach(
    builds.packages,
    (one, index) => startApplication(one, { index, count: builds.packages.length }, situation, cluster, key),
    concurrently
  )
  const each: Stage["each"] = (step) => Effect.forEach(applications, step, concurrently)
  yield* situation.run({ ...yield* Cluster.settled(cluster), nodes: cluster, authentication, each })
  return Array.zipWith(
    builds.packages,
    applications,
    ({ age, language }, application): Row => ({
      situation: name,
      client: language,
      clients: age,
      nodes,
      ...application.figures()
    })
  )
}, Effect.scoped)

const runHttpClient = Effect.fnUntraced(function*({ launchers }: Builds, nodes: Age) {
  const { followers } = yield* Cluster.settled(yield* startCluster(launchers[nodes]))
  const figures = yield* renewInTurn(followers[0]!.httpPort)
  return { situation: serialRenewals, client: "hand-written", clients: "old", nodes, ...figures } satisfies Row
}, Effect.scoped)

export const measure = Effect.fnUntraced(function*(builds: Builds, selected: ReadonlyArray<string>) {
  const ofPackages = Effect.forEach(
    Record.keys(situations).filter((name) => selected.includes(name)),
    (name) => Effect.andThen(Console.error(name), Effect.forEach(ages, (nodes) => runPackages(builds, name, nodes)))
  )
  // The hand-written client mostly waits, so it runs concurrently on its own clusters.
  const ofHttpClient = Effect.forEach(
    selected.includes(serialRenewals) ? ages : [],
    (nodes) => runHttpClient(builds, nodes)
  )
  const rows: ReadonlyArray<Row> = (yield* Effect.all([ofPackages, ofHttpClient], { concurrency: 2 })).flat(3)
  return rows
})
