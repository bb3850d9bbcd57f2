/**
 * Embeds the code of the client's renewal thread in the bundles. A separate file would be missing once an application
 * has bundled the client again.
 */
import { join } from "node:path"
import { type Plugin, rolldown } from "rolldown"

export const inlineThread = (root: string): Plugin => ({
  name: "inline-thread",
  async load(id) {
    if (id !== join(root, "src/client/thread/Program.ts")) return null
    const bundle = await rolldown({ cwd: root, input: "src/client/thread/main.ts", platform: "node", tsconfig: false })
    const { output: [{ code, moduleIds }] } = await bundle.generate({ format: "cjs", minify: true })
    if (moduleIds.some((id) => id.includes("node_modules"))) {
      throw new Error("The renewal thread must not import a package, because every client would contain a second copy")
    }
    return `export const program = () => ${JSON.stringify(code)}`
  }
})
