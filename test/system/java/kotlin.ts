/**
 * Compiles and runs a Kotlin program that uses the client's jar and the coroutine recipe of the README.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { classPathOf, jvmOptions, maven, writeClassPath } from "../../../scripts/packages/maven.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

/** The project is from `copyJavaSources`, and was packaged. */
export const assertKotlinRuns = Effect.fnUntraced(function*(project: string) {
  const directory = yield* tempDir
  cpSync(join(import.meta.dirname, "kotlin"), directory, { recursive: true })
  const recipe = /```kotlin\n(.*?)```/s.exec(readFileSync(join(project, "README.md"), "utf8"))?.[1]
  assert.ok(recipe !== undefined, "the README has no Kotlin recipe")
  writeFileSync(join(directory, "Recipe.kt"), recipe)
  yield* maven(directory, ...writeClassPath)
  const jars = globSync(join(project, "client/target/holdfast-*[0-9].jar"))
  const classPath = [".", ...jars, classPathOf(directory)].join(delimiter)
  const java = ["java", ...jvmOptions, "-cp", classPath]
  const compiler = ["org.jetbrains.kotlin.cli.jvm.K2JVMCompiler", "-no-stdlib", "-no-reflect", "-jvm-target", "25"]
  yield* runIn(directory)(...java, ...compiler, "-cp", classPath, "-d", ".", "Recipe.kt", "Callers.kt")
  yield* runIn(directory)(...java, "CallersKt")
})
