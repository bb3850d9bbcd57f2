/**
 * Builds the Raft tutorial as one self-contained HTML file, which any web server can host.
 *
 * In a source checkout, the file is bundled on the first request. The package build calls `readLearn` and inlines the
 * result, so an installed node needs neither the sources nor a bundler.
 */
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const directory = join(import.meta.dirname, "../../learn/page")

const read = (path: string): string => readFileSync(join(directory, path), "utf8")

const bundle = Effect.promise(() =>
  import("rolldown").then(({ build }) =>
    build({
      input: join(directory, "main.ts"),
      platform: "browser",
      tsconfig: false,
      write: false,
      output: { format: "esm", minify: true }
    })
  )
)

export const readLearn = (): Promise<string> =>
  Effect.runPromise(Effect.map(bundle, ({ output: [{ code }] }) => {
    const parts: Readonly<Record<string, string>> = {
      ICON: encodeURIComponent(read("../../dashboard/icon.svg")),
      STYLE: read("style.css"),
      // The code must not close its own `script` element.
      SCRIPT: code.replaceAll("</script", "<\\/script")
    }
    return read("index.html").replace(/ICON|STYLE|SCRIPT/g, (name) => parts[name]!)
  }))
