/**
 * Builds the programs in `examples/divide-partitions`, their asyncio form, and the recipe of 0.9.0, with these edits:
 *
 * - Each line of output starts with the variable `WORKER`, and is one write. The work also reports its end.
 * - The work needs 200 ms to stop, so that an early handover causes an overlap.
 * - Every fourth partition fails while the file `failing` exists, and does not stop while `stuck` exists.
 * - All work fails if the variable `BROKEN` is set.
 */
import { Effect } from "effect"
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { buildClientJar, copyJavaSources, jvmOptions } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { pythonDependencies } from "../../support/adapters/Toolchains.ts"
import { type Command, runIn } from "../../support/Process.ts"
import { released, unpack } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { edit } from "../manual/Programs.ts"
import { install } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"

export const languages = ["TypeScript", "Python", "asyncio", "Go", "Java"] as const

export type Program = typeof languages[number] | "recipe"

export type Commands = Record<Program, Command>

/** The last release whose manual had a recipe instead of the call. */
export const recipeRelease = released["0.9.0"]

type Edit = readonly [pattern: RegExp, replacement: string]

const beforeStep = /^( *|\t*).* Your work goes here\b/m

const nodeEdits: ReadonlyArray<Edit> = [
  [/\["127.*:7083"\]/, `process.env.RPC_NODES.split(",")`],
  [/^import/m, `import { existsSync } from "node:fs"\n$&`],
  [beforeStep, `if (process.env.BROKEN || partition % 4 === 0 && existsSync("failing")) throw Error("injected")\n$&`],
  [/console.log\(`stopped/, `do await setTimeout(200); while (partition % 4 === 0 && existsSync("stuck"))\n$&`],
  [/console.log\(/g, "$&process.env.WORKER, "]
]

const pythonEdits = (sleep: string): ReadonlyArray<Edit> => [
  [/^import signal/m, "import os, time\n$&"],
  [beforeStep, `$1assert not os.getenv("BROKEN") and (partition % 4 or not os.path.exists("failing")), "injected"\n$&`],
  [
    /^ {4}(while True:[^]*Your work.*)/m,
    [
      "    try:",
      "  $1",
      "finally:",
      `  ${sleep}(0.2)`,
      `  while partition % 4 == 0 and os.path.exists("stuck"): ${sleep}(0.2)`,
      `  print(f"stopped partition {partition}")`
    ].join("\n    ")
  ],
  // With PYTHONUNBUFFERED, `print` writes a line in several parts.
  [/print\((.*)\)/g, `os.write(1, (os.environ["WORKER"] + " " + $1 + "\\n").encode())`]
]

/** The edits of each file. The programs read the addresses from `RPC_NODES` or `HOLDFAST_HTTP`. */
const edits: Record<string, ReadonlyArray<Edit>> = {
  "recipe.ts": nodeEdits,
  "consumer.ts": [
    [/while \(.*\n.*\n *\}/, "try { $& } finally {\nconsole.log(`stopped partition $${partition}`)\n}"],
    ...nodeEdits
  ],
  "consumer.py": [[/\["http.*:8083"\]/, ""], ...pythonEdits("time.sleep")],
  "consumer_asyncio.py": pythonEdits("await asyncio.sleep"),
  "consumer.go": [
    [/Nodes: .*/, ""],
    [/"os\/signal"/, `"os"\n$&`],
    [/^func consume/m, "func exists(file string) bool { _, err := os.Stat(file); return err == nil }\n$&"],
    [
      beforeStep,
      `if os.Getenv("BROKEN") != "" || partition%4 == 0 && exists("failing") { return fmt.Errorf("injected") }\n$&`
    ],
    [
      /for ctx.Err/,
      `defer fmt.Println("stopped partition", partition)
      defer func() { for ok := true; ok; ok = partition%4 == 0 && exists("stuck") { time.Sleep(2e8) } }()\n$&`
    ],
    [/fmt.Println\(/g, `$&os.Getenv("WORKER"), `]
  ],
  "Consumer.java": [
    [/List.of\("http.*:8083"\)/, `List.of(System.getenv("HOLDFAST_HTTP").split(","))`],
    [/^import java.time/m, "import java.io.File;\nimport java.util.concurrent.*;\n$&"],
    // The JVM would exit one TTL after the signal, and so end work that does not stop.
    [/try \(var client/, "var done = new CompletableFuture<Object>();\n$&"],
    [/(.*addShutdownHook.*)client::close(.*)/, "$&\n$1done::join$2"],
    [/client.partitions.*/, "try { $& } finally { done.complete(0); }"],
    [
      /while \(.*\n.*\n.*\n *\}/,
      `try { $& } finally {
        do new CompletableFuture<>().completeOnTimeout(0, 200, TimeUnit.MILLISECONDS).join();
        while (partition % 4 == 0 && new File("stuck").exists());
        System.out.println("stopped partition " + partition);
      }`
    ],
    [
      beforeStep,
      `if (System.getenv("BROKEN") != null || partition % 4 == 0 && new File("failing").exists())
        throw new RuntimeException("injected");\n$&`
    ],
    [/System.out.println\(/g, `$&System.getenv("WORKER") + " " + `]
  ]
}

const writePrograms = (directory: string): void => {
  unpack(recipeRelease, directory, "examples/divide-partitions/consumer.ts")
  const paths: Record<string, string> = {
    "recipe.ts": join(directory, "examples/divide-partitions/consumer.ts"),
    "consumer_asyncio.py": join(import.meta.dirname, "consumer_asyncio.py")
  }
  for (const [file, all] of Object.entries(edits)) {
    const source = readFileSync(paths[file] ?? join(root, "examples/divide-partitions", file), "utf8")
    writeFileSync(join(directory, file), all.reduce((text, change) => edit(text, ...change), source))
  }
}

/** Gives the partitions' locks other names in a copy of a client, so that they exclude no ordinary worker. */
const unprotect = (directory: string, pattern: string): void => {
  const lockName = /(?<=[}"]|%s)\/partitions\//g
  const files = globSync(join(directory, pattern)).filter((file) => readFileSync(file, "utf8").match(lockName))
  if (files.length === 0) throw new Error(`no file in ${directory} names the lock of a partition`)
  for (const file of files) writeFileSync(file, readFileSync(file, "utf8").replace(lockName, "/unprotected/"))
}

/** Builds the clients and the programs. Returns the command that runs each program from any directory. */
export const build = Effect.fnUntraced(function*(variant: "protected" | "unprotected") {
  const { directory } = yield* Effect.flatMap(packageFile, install)
  const [go, python, java] = [join(directory, "go"), join(directory, "python"), copyJavaSources(yield* tempDir)]
  cpSync(goPackage, go, { recursive: true })
  cpSync(join(pythonPackage, "src"), python, { recursive: true, filter: (path) => basename(path) !== "__pycache__" })
  if (variant === "unprotected") {
    unprotect(directory, "node_modules/holdfast/dist/**/*.js")
    unprotect(python, "**/*.py")
    unprotect(go, "*.go")
    unprotect(java, "client/src/main/**/*.java")
  }
  const programs = join(directory, "programs")
  mkdirSync(programs)
  writePrograms(programs)
  const run = runIn(programs)
  const buildGo = Effect.all([
    run("go", "mod", "init", "example"),
    run("go", "mod", "edit", "-require=holdfast@v0.0.0", `-replace=holdfast=${go}`),
    run("go", "mod", "tidy"),
    run("go", "build", "-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", "consumer", "consumer.go")
  ])
  const javacOptions = [...jvmOptions.map((option) => `-J${option}`), "-Xlint:all,-path", "-Werror"]
  const buildJava = Effect.tap(
    buildClientJar(java),
    (jar) => run("javac", ...javacOptions, "-cp", jar, "Consumer.java")
  )
  const [jar] = yield* Effect.all([buildJava, buildGo], { concurrency: 2 })
  const interpreter = ["env", `PYTHONPATH=${python}`, findPython(...pythonDependencies)!]
  return {
    recipe: [process.execPath, join(programs, "recipe.ts")],
    TypeScript: [process.execPath, join(programs, "consumer.ts")],
    Python: [...interpreter, join(programs, "consumer.py")],
    asyncio: [...interpreter, join(programs, "consumer_asyncio.py")],
    Go: [join(programs, "consumer")],
    Java: ["java", ...jvmOptions, "-cp", `${jar}:${programs}`, "Consumer"]
  } satisfies Commands
})
