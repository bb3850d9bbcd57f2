/**
 * A three-server ZooKeeper ensemble that syncs every transaction, as it does by default. It is driven with Apache
 * Curator's lock recipe, and with the creation and deletion of an ephemeral node.
 */
import { Effect } from "effect"
import { mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePorts } from "../../../test/support/FreePorts.ts"
import { start } from "../../../test/support/Process.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import { compileLoad } from "../java/Java.ts"
import { bindHost } from "../Network.ts"
import { decodeFigures, lineServer, output, type Peer, type System } from "../System.ts"

/** Fetches the libraries of `pom.xml`, and returns their class path. */
const fetchLibraries = (directory: string) =>
  Effect.as(
    output("mvn", [
      "--quiet",
      "--batch-mode",
      `--file=${fileURLToPath(new URL("pom.xml", import.meta.url))}`,
      "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies",
      `-DoutputDirectory=${directory}`
    ]),
    `${directory}/*`
  )

const jarVersion = (directory: string, artifact: string): string =>
  new RegExp(`^${artifact}-([\\d.]+)\\.jar$`, "m").exec(readdirSync(directory).join("\n"))![1]!

const settingsOf = (dataDir: string, client: number, quorum: ReadonlyArray<string>) => [
  "tickTime=2000",
  "initLimit=10",
  "syncLimit=5",
  `dataDir=${dataDir}`,
  `clientPort=${client}`,
  `clientPortAddress=${bindHost}`,
  "admin.enableServer=false",
  "maxClientCnxns=0",
  ...quorum.map((address, at) => `server.${at + 1}=${address}`)
]

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }) {
  const directory = yield* tempDir
  const libraries = join(directory, "jars")
  const jars = yield* fetchLibraries(libraries)
  const ports = yield* freePorts(9)
  yield* expose(ports)
  const servers = [0, 1, 2].map((at) => ({
    client: ports[3 * at]!,
    quorum: `${ports[3 * at + 1]}:${ports[3 * at + 2]}`,
    dataDir: join(directory, `${at + 1}`)
  }))
  const pids: Array<number> = []
  for (const [at, { client, dataDir }] of servers.entries()) {
    mkdirSync(dataDir)
    writeFileSync(join(dataDir, "myid"), `${at + 1}\n`)
    const config = join(directory, `${at + 1}.cfg`)
    // A server binds to the address in its own line.
    const addresses = servers.map(({ quorum }, other) => `${other === at ? bindHost : host}:${quorum}`)
    writeFileSync(config, `${settingsOf(dataDir, client, addresses).join("\n")}\n`)
    const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
    const { pid } = yield* start(["java", "-Dzookeeper.jmx.log4j.disable=true", "-cp", jars, main, config])
    pids.push(pid)
  }
  const load = yield* compileLoad(import.meta.dirname, jars)
  const request = yield* lineServer("java", [...load, servers.map(({ client }) => `${host}:${client}`).join(",")])
  const system = (kind: "recipe" | "node", name: string): System => ({
    name,
    version: `ZooKeeper ${jarVersion(libraries, "zookeeper")} with Curator ${jarVersion(libraries, "curator-recipes")}`,
    pids,
    run: ({ connections, hot, seconds, workers }) =>
      // Creating an existing node fails instead of waiting.
      hot && kind === "node"
        ? Effect.succeed(null)
        : request(`${kind} ${workers} ${connections} ${seconds} ${hot ? "hot" : "own"}`).pipe(
          Effect.flatMap(decodeFigures)
        )
  })
  return [system("recipe", "ZooKeeper, Curator's mutex"), system("node", "ZooKeeper, create and delete")]
})

export const ZooKeeper: Peer = {
  needs: ["java", "javac", "mvn"],
  hint: "apt-get install maven default-jdk-headless",
  make
}
