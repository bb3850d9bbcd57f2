/**
 * Writes the package's type declarations. The Effect entries use the compiler's output, which imports `effect`.
 * `holdfast/promise` and its testing entry each get one file without imports, so their users do not need `effect`.
 */
import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, posix } from "node:path"
import { flatten } from "./flatten.ts"

const effectEntries = ["index.d.ts", "testing.d.ts", "fencing.d.ts"]

/** The output directory of tsconfig.build.json. The build is incremental. */
const outDir = "node_modules/.cache/tsc/declarations"

export const writeDeclarations = (root: string): void => {
  const tsc = join(root, "node_modules/typescript/bin/tsc")
  execFileSync(process.execPath, [tsc, "-p", "tsconfig.build.json"], { cwd: root, stdio: "inherit" })
  const read = (path: string) => readFileSync(join(root, outDir, path), "utf8")
  for (const path of reachable(effectEntries, read)) {
    const target = join(root, "dist/types", path)
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, path.startsWith("fencing") ? tolerateMissingPackages(read(path)) : read(path))
  }
  // For `require`. Some compiler settings reject importing an ES module here, although Node can load it.
  writeFileSync(join(root, "dist/types/fencing.d.cts"), suppressErrors(/^export .*from ".*$/gm, read("fencing.d.ts")))
  const standIns = readFileSync(join(import.meta.dirname, "effect.d.ts"), "utf8")
  // Not every project includes the types for `await using` in its `lib`.
  for (const [name, entry] of Object.entries({ promise: "promise.d.ts", "promise-testing": "promise/testing.d.ts" })) {
    const declarations = `/// <reference lib="esnext.disposable" />\n${flatten(entry, read)}\n${standIns}`
    for (const extension of ["ts", "cts"]) writeFileSync(join(root, `dist/${name}.d.${extension}`), declarations)
  }
}

/**
 * A program that uses only the PostgreSQL, Redis and node:http adapters does not need `effect`. Types from packages
 * that are not installed become `any` instead of causing errors.
 */
const tolerateMissingPackages = (declarations: string): string =>
  suppressErrors(/^(?! \*).*(?:from |import\()"(?!\.).*$/gm, declarations)

/** Suppresses errors on the matching lines. Types that do resolve are unaffected. */
const suppressErrors = (lines: RegExp, declarations: string): string =>
  declarations.replaceAll(lines, "// @ts-ignore\n$&")

/** The given files and their transitive relative imports. */
const reachable = (paths: ReadonlyArray<string>, read: (path: string) => string): ReadonlySet<string> => {
  const found = new Set(paths)
  for (const path of found) {
    for (const [, to = ""] of read(path).matchAll(/(?:from |import\()"(\.[^"]+)\.ts"/g)) {
      found.add(posix.join(posix.dirname(path), `${to}.d.ts`))
    }
  }
  return found
}
