/**
 * `npm run codepaths` counts the functions of `src/` on the code paths of the most frequent requests. It fails if a
 * path has grown beyond its count in `baseline.json`. `-- --files` lists the counts by file.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect } from "effect"
import { optionsOf } from "../CommandLine.ts"
import baseline from "./baseline.json" with { type: "json" }
import { measure } from "./CodePaths.ts"

const { values } = optionsOf("npm run codepaths [-- --files]", {
  options: { files: { type: "boolean", default: false } }
})

/** The allowed excess over the baseline. Counts vary between runs, because they include some background work. */
const functionsMargin = 40

const show = Effect.gen(function*() {
  for (const [what, codePath] of Object.entries(yield* measure)) {
    const functions = [...codePath.values()].reduce((all, some) => all + some, 0)
    const before = baseline[what as keyof typeof baseline]
    const isLonger = functions > before.functions + functionsMargin
    const end = isLonger ? `, but the baseline is ${before.functions}` : ""
    yield* Console.log(`${what}: ${functions} functions in ${codePath.size} files${end}`)
    if (values.files) { for (const [file, count] of [...codePath].toSorted()) yield* Console.log(`  ${file} ${count}`) }
    if (isLonger) process.exitCode = 1
  }
})

show.pipe(NodeRuntime.runMain)
