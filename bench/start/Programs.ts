/**
 * The programs of the start benchmark. Each takes one lock and exits, with a package that is installed as a user
 * installs it.
 */
import { Effect } from "effect"
import { readdirSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { javaClientJar } from "../../test/support/adapters/Programs.ts"
import { type Command, runIn } from "../../test/support/Process.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { compile } from "../peers/etcd/Etcd.ts"
import { Go } from "../peers/go/Go.ts"
import { Java } from "../peers/java/Java.ts"
import { Python, python as interpreter } from "../peers/python/Python.ts"
import { isInstalled } from "../peers/System.ts"
import { names } from "./Targets.ts"

const root = join(import.meta.dirname, "../..")

/** The nodes' addresses, separated by commas. */
export interface Addresses {
  readonly rpc: string
  readonly urls: string
}

export interface Program {
  readonly name: string
  /** The name of the program that shows what the runtime alone costs. */
  readonly runtime?: string
  readonly command: (nodes: Addresses) => Command
}

/** The source of a program that imports `library`. Its argument lists the nodes. */
export const typescriptSource = (library: string): string => `import { createClient } from ${JSON.stringify(library)}
const client = await createClient({ nodes: process.argv[2].split(",") })
await client.withLock("bench/once", async () => {})
await client.close()
`

const pythonSource = `import sys
from holdfast import Client
with Client(sys.argv[1].split(",")) as client, client.lock("bench/once"):
    pass
`

const javaSource = `class Empty { public static void main(String[] args) {} }
class Once {
  public static void main(String[] args) throws InterruptedException {
    try (var client = holdfast.HoldfastClient.connect(java.util.List.of(args[0].split(",")))) {
      client.acquire("bench/once").close();
    }
  }
}
`

/** Installs the npm package. Returns its programs, and the launcher with which the nodes run. */
export const installNpm = Effect.gen(function*() {
  const directory = yield* tempDir
  yield* runIn(root)("npm", "pack", "--silent", "--pack-destination", directory)
  const [tarball] = readdirSync(directory)
  writeFileSync(join(directory, "package.json"), "{}")
  yield* runIn(directory)("npm", "install", "--no-audit", "--no-fund", `./${tarball}`)
  const [once, launcher] = [join(directory, "once.mjs"), join(directory, "node_modules/holdfast/bin/holdfast.js")]
  writeFileSync(once, typescriptSource("holdfast/promise"))
  const runtime = "`node -e 0`"
  const programs: ReadonlyArray<Program> = [
    { name: runtime, command: () => ["node", "-e", "0"] },
    { name: names.rpc, runtime, command: ({ rpc }) => ["node", once, rpc] },
    { name: names.stream, runtime, command: ({ urls }) => ["node", once, urls] },
    { name: names.run, runtime, command: ({ rpc }) => [launcher, "run", "--nodes", rpc, "bench/once", "--", "true"] },
    { name: names.status, runtime, command: ({ rpc }) => [launcher, "status", "--nodes", rpc] }
  ]
  return { launcher, programs }
})

const installPython = Effect.gen(function*() {
  const directory = yield* tempDir
  const [python, once] = [join(directory, "venv/bin/python"), join(directory, "once.py")]
  const run = runIn(directory)
  yield* run(interpreter, "-m", "venv", "--without-pip", "venv")
  yield* run(interpreter, "-m", "pip", "--python", python, "install", join(root, "clients/python"))
  writeFileSync(once, pythonSource)
  const runtime = "`python -c \"import asyncio, ssl\"`"
  return [
    { name: runtime, command: () => [python, "-c", "import asyncio, ssl"] },
    { name: names.python, runtime, command: ({ urls }) => [python, once, urls] }
  ] satisfies ReadonlyArray<Program>
})

const installJava = Effect.gen(function*() {
  const directory = yield* tempDir
  const classPath = [yield* javaClientJar, directory].join(delimiter)
  writeFileSync(join(directory, "Once.java"), javaSource)
  yield* runIn(directory)("javac", "-proc:none", "-cp", classPath, "Once.java")
  const runtime = "An empty Java program"
  return [
    { name: runtime, command: () => ["java", "-cp", classPath, "Empty"] },
    { name: "Java", runtime, command: ({ urls }) => ["java", "-cp", classPath, "Once", urls] }
  ] satisfies ReadonlyArray<Program>
})

const installGo = Effect.map(
  compile(new URL("go/once.go", import.meta.url)),
  (once): ReadonlyArray<Program> => [{ name: "Go", command: ({ urls }) => [once, urls] }]
)

/** Installs the packages of the other languages whose tools are present. */
export const installOthers = Effect.gen(function*() {
  const programs: Array<Program> = []
  if (yield* isInstalled(Python)) programs.push(...yield* installPython)
  if (yield* isInstalled(Java)) programs.push(...yield* installJava)
  if (yield* isInstalled(Go)) programs.push(...yield* installGo)
  return programs
})
