/**
 * `npm run format` formats files according to `dprint.json`, and `npm run check -- format` only lists those that
 * differ. Both report TypeScript lines that are too long and cannot be wrapped, such as comments. Without file
 * arguments, all files are processed. This runs dprint's WebAssembly plugins directly, because unlike the dprint binary
 * they are identical on every platform.
 */
import { createContext } from "@dprint/formatter"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { relative } from "node:path"
import config from "../../dprint.json" with { type: "json" }
import { optionsOf } from "../CommandLine.ts"

const { excludes, includes, json, plugins, typescript, ...shared } = config
const [typescriptPlugin = "", jsonPlugin = ""] = plugins

const formatter = createContext({ ...shared, newLineKind: "lf" })
formatter.addPlugin(readFileSync(typescriptPlugin), typescript)
formatter.addPlugin(readFileSync(jsonPlugin), json)

const { positionals, values } = optionsOf("npm run format [-- FILE…], npm run check -- format", {
  allowPositionals: true,
  options: { check: { type: "boolean" } }
})

const named = positionals.map((path) => relative("", path))
const files = named.length > 0 ? named : globSync(includes, { exclude: excludes }).toSorted()
const differing = files.filter((filePath) => {
  const fileText = readFileSync(filePath, "utf8")
  const formatted = formatter.formatText({ filePath, fileText })
  if (formatted === fileText) return false
  if (values.check !== true) writeFileSync(filePath, formatted)
  return true
})

for (const path of differing) console.log(values.check === true ? `not formatted: ${path}` : `formatted: ${path}`)

const tooLong = files.filter((path) => path.endsWith(".ts")).flatMap((path) =>
  readFileSync(path, "utf8").split("\n").flatMap((line, at) =>
    line.length > config.lineWidth
      ? [`${path}:${at + 1} has ${line.length} columns; the limit is ${config.lineWidth}`]
      : []
  )
)
for (const line of tooLong) console.error(line)
if (tooLong.length > 0 || (values.check === true && differing.length > 0)) process.exitCode = 1
