/**
 * Builds the programs in `examples/divide-partitions` with these edits:
 *
 * - Each line of output starts with the variable `WORKER`, and is one write.
 * - The work needs 200 ms to stop, so that an early handover causes an overlap.
 * - Every fourth partition fails while the file `failing` exists, and does not stop while `stuck` exists.
 */
import { Effect } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { buildClientJar, copyJavaSources, jvmOptions } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { pythonDependencies } from "../../support/adapters/Toolchains.ts"
import { type Command, runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { edit } from "../manual/Programs.ts"
import { install } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"

export const languages = ["TypeScript", "Python", "Go", "Java"] as const

export type Language = typeof languages[number]

type Edit = readonly [pattern: RegExp, replacement: string]

interface Source {
  readonly file: string
  readonly edits: ReadonlyArray<Edit>
  /** Makes the lock of each partition shared, which leaves the assignment as the only protection. */
  readonly unprotect: Edit
}

const beforeStep = /^(\s*).* Your work goes here\b/m

const sources: Record<Language, Source> = {
  TypeScript: {
    file: "consumer.ts",
    edits: [
      [/^const partitions/m, `import { existsSync } from "node:fs"\n$&`],
      [beforeStep, `$1if (partition % 4 === 0 && existsSync("failing")) throw new Error("injected failure")\n$&`],
      [/console.log\(`stopped/, `do await setTimeout(200); while (partition % 4 === 0 && existsSync("stuck"))\n$&`],
      [/console.log\(/g, "$&process.env.WORKER, "]
    ],
    unprotect: [/(?<=partitions\/\$\{partition\}`, )\{\}/, `{ mode: "shared" }`]
  },
  Python: {
    file: "consumer.py",
    edits: [
      [/^import signal/m, "import os\n$&"],
      [beforeStep, `$1assert partition % 4 or not os.path.exists("failing"), "injected failure"\n$&`],
      [
        /^( +)(print\(f"stopped.*)/m,
        [
          "$1try:",
          "    await asyncio.sleep(0.2)",
          `    while partition % 4 == 0 and os.path.exists("stuck"): await asyncio.sleep(0.2)`,
          "finally: $2"
        ].join("\n$1")
      ],
      // With PYTHONUNBUFFERED, `print` writes a line in several parts.
      [/print\((.*)\)/g, `os.write(1, (os.environ["WORKER"] + " " + $1 + "\\n").encode())`]
    ],
    unprotect: [/partial\(consume, partition\)/, "$&, shared=True"]
  },
  Go: {
    file: "consumer.go",
    edits: [
      [/"os\/signal"/, `"os"\n$&`],
      [/^const partitions/m, "func exists(file string) bool { _, err := os.Stat(file); return err == nil }\n$&"],
      [beforeStep, `$1if partition%4 == 0 && exists("failing") { return fmt.Errorf("injected failure") }\n$&`],
      [
        /defer fmt.Println.*/,
        `$&\ndefer func() { for ok := true; ok; ok = partition%4 == 0 && exists("stuck") { time.Sleep(2e8) } }()`
      ],
      [/fmt.Println\(/g, `$&os.Getenv("WORKER"), `]
    ],
    unprotect: [/partition\), work/, "$&, holdfast.WithShared()"]
  },
  Java: {
    file: "Consumer.java",
    edits: [
      [/^import java.time/m, "import java.io.File;\nimport java.util.concurrent.CompletableFuture;\n$&"],
      [
        beforeStep,
        `$1if (partition % 4 == 0 && new File("failing").exists()) throw new RuntimeException("injected failure");\n$&`
      ],
      [
        /System.out.println\("stopped/,
        `do new CompletableFuture<>().completeOnTimeout(0, 200, TimeUnit.MILLISECONDS).join();
        while (partition % 4 == 0 && new File("stuck").exists());\n$&`
      ],
      [/System.out.println\(/g, `$&System.getenv("WORKER") + " " + `]
    ],
    unprotect: [/(?<=partition, LockOptions.builder\(\))/, ".shared()"]
  }
}

/** The programs read the addresses from `RPC_NODES` or `HOLDFAST_HTTP`, so one build serves every cluster. */
const addresses: Record<Language, Edit> = {
  TypeScript: [/\["127.*:7083"\]/, `process.env.RPC_NODES.split(",")`],
  Python: [/\["http.*:8083"\]/, ""],
  Go: [/Nodes: .*/, ""],
  Java: [/List.of\("http.*:8083"\)/, ""]
}

/** Installs the package and builds the Java client. */
export const prepare = Effect.gen(function*() {
  const jar = Effect.flatMap(tempDir, (directory) => buildClientJar(copyJavaSources(directory)))
  const project = Effect.flatMap(packageFile, install)
  return yield* Effect.all({ jar, project }, { concurrency: 2 })
})

export type Commands = Record<Language, Command>

/** Returns the command that runs each program from any directory. */
export const build = Effect.fnUntraced(function*(
  { jar, project }: Effect.Success<typeof prepare>,
  variant: "protected" | "unprotected"
) {
  const directory = join(project.directory, variant)
  mkdirSync(directory)
  for (const language of languages) {
    const { edits, file, unprotect } = sources[language]
    const all = [...edits, addresses[language], ...variant === "unprotected" ? [unprotect] : []]
    const source = readFileSync(join(root, "examples/divide-partitions", file), "utf8")
    writeFileSync(join(directory, file), all.reduce((text, change) => edit(text, ...change), source))
  }
  const run = runIn(directory)
  const go = Effect.all([
    run("go", "mod", "init", "example"),
    run("go", "mod", "edit", "-require=holdfast@v0.0.0", `-replace=holdfast=${goPackage}`),
    run("go", "mod", "tidy"),
    run("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "consumer", "consumer.go")
  ])
  const javacOptions = [...jvmOptions.map((option) => `-J${option}`), "-Xlint:all,-path", "-Werror"]
  yield* Effect.all([go, run("javac", ...javacOptions, "-cp", jar, "Consumer.java")], { concurrency: 2 })
  const python = ["env", `PYTHONPATH=${join(pythonPackage, "src")}`, findPython(...pythonDependencies)!]
  return {
    TypeScript: [process.execPath, join(directory, "consumer.ts")],
    Python: [...python, join(directory, "consumer.py")],
    Go: [join(directory, "consumer")],
    Java: ["java", ...jvmOptions, "-cp", `${jar}:${directory}`, "Consumer"]
  } satisfies Commands
})
