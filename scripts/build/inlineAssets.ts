/**
 * Inlines the static assets into the bundle. The modules below read them from the source tree; in the bundle, each of
 * their functions returns its build-time result.
 */
import { join } from "node:path"
import type { Plugin } from "rolldown"

const readers = ["src/ports/http/DashboardFiles.ts", "src/ports/http/TutorialHtmlBuilder.ts"]

export const inlineAssets = (root: string): Plugin => ({
  name: "inline-assets",
  async load(id) {
    if (!readers.some((path) => join(root, path) === id)) return null
    const functions: Record<string, () => unknown> = await import(id)
    const lines = Object.entries(functions).map(async ([name, read]) => {
      const result = read()
      const isAsync = result instanceof Promise
      return `export const ${name} = ${isAsync ? "async " : ""}() => (${JSON.stringify(await result)})`
    })
    return (await Promise.all(lines)).join("\n")
  }
})
