/** A program in each client language that holds a lock, configured only by the environment of the guide's pod. */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { cpSync, globSync, mkdirSync, realpathSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { jvmOptions } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage } from "../../../scripts/packages/tools.ts"
import { javaClientJar } from "../../support/adapters/Programs.ts"
import { find, outputSync, runIn } from "../../support/Process.ts"
import { logOf, machinePrograms, startClient } from "./ClientPods.ts"
import type { Cluster } from "./Cluster.ts"
import { eventually } from "./Commands.ts"
import { asOperator } from "./Release.ts"

export const holderPrerequisites = ["go", "java", "javac", "mvn", "python3"]

const directoryOf = ({ directory }: Cluster): string => join(directory, "holders")

export const buildHolders = (cluster: Cluster): Promise<void> =>
  Effect.gen(function*() {
    const directory = directoryOf(cluster)
    const run = runIn(directory)
    cpSync(join(import.meta.dirname, "holders"), directory, { recursive: true })
    // The link leads to the package in the pod's image.
    mkdirSync(join(directory, "node_modules"))
    symlinkSync("/opt/holdfast", join(directory, "node_modules/holdfast"))
    yield* run("go", "build", "-C", goPackage, "-o", join(directory, "holder"), join(directory, "holder.go"))
    yield* run(findPython("pip") ?? "python3", "-m", "pip", "install", "--no-compile", "--target=.", pythonPackage)
    cpSync(yield* javaClientJar, join(directory, "client.jar"))
    yield* run("javac", "-cp", "client.jar", "Holder.java")
  }).pipe(Effect.scoped, Effect.runPromise)

/** Starts a pod that restarts each program when it exits. */
export const startHolders = (cluster: Cluster): Promise<void> => {
  const javaHome = join(realpathSync(find("java")!), "../..")
  const java = `${javaHome}/bin/java ${jvmOptions.join(" ")} -cp client.jar:. Holder`
  const pythonHome = outputSync(findPython() ?? "python3", ["-c", "import sys; print(sys.base_prefix)"]).trim()
  const loops = ["node holder.mjs", `${pythonHome}/bin/python3 holder.py`, "./holder", java]
    .map((command) => `while :; do ${command} || echo "exited: ${command}"; sleep 5; done &`)
  // Debian keeps the JDK's configuration in /etc.
  const homes = [javaHome, pythonHome, ...globSync("/etc/java-*")]
  const mounts = [...new Set([...machinePrograms, ...homes, directoryOf(cluster)])]
  return startClient(cluster, "holders", [`cd ${directoryOf(cluster)}`, ...loops, "wait"].join("\n"), mounts)
}

interface Grant {
  readonly token: number
  readonly heldMs: number
  readonly expiresInMs: number
}

/** Waits until all programs have reported their current grants. */
export const awaitGrants = (cluster: Cluster): Promise<ReadonlyArray<Grant>> =>
  eventually(async () => {
    const log = await logOf(cluster, "holders")
    return await Promise.all(["typescript", "python", "go", "java"].map(async (language) => {
      const path = `/v1/locks/billing%2F${language}/explain`
      const { holders: [grant] } = await asOperator<{ holders: Array<Grant> }>(cluster, "GET", path)
      assert.ok(grant && log.includes(`acquired ${grant.token}\n`), `${language} has no lock:\n${log}`)
      return grant
    }))
  })

/** Every program must keep its lock during the operation, and renew it afterward. */
export const assertHoldersSurvive = async (cluster: Cluster, operation: () => Promise<unknown>): Promise<void> => {
  const tokens = async () => (await awaitGrants(cluster)).map(({ token }) => token)
  const expiries = async () => (await awaitGrants(cluster)).map(({ expiresInMs, heldMs }) => heldMs + expiresInMs)
  const [before, logBefore] = [await tokens(), await logOf(cluster, "holders")]
  await operation()
  const unrenewed = await expiries()
  await eventually(async () => assert.ok((await expiries()).every((expiry, at) => expiry > unrenewed[at]! + 1000)))
  assert.doesNotMatch((await logOf(cluster, "holders")).slice(logBefore.length), /exited:/)
  assert.deepEqual(await tokens(), before)
}
