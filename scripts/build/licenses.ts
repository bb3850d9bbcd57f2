/** Collects the license texts of the bundled packages, as those licenses require. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** Embedded as static assets for browsers, rather than imported. */
const served = ["htm", "preact", "uplot"]

export const licensesOf = (root: string, modules: ReadonlyArray<string>): string => {
  const imported = modules.flatMap((id) => /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(id)?.slice(0, 1) ?? [])
  const directories = new Set([...imported, ...served.map((name) => join(root, "node_modules", name))])
  const texts = [...directories].toSorted().map((directory) => {
    const { license, name, version } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"))
    const file = readdirSync(directory).find((file) => /^licen[cs]e/i.test(file))
    if (file === undefined) throw new Error(`${name} has no license file`)
    return `${name} ${version} (${license})\n\n${readFileSync(join(directory, file), "utf8").trim()}\n`
  })
  return ["Holdfast contains these packages.\n", ...texts].join(`\n${"-".repeat(80)}\n\n`)
}
