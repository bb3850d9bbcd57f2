/**
 * Injects a bug into this process through a module load hook. Import the simulator dynamically afterward, so that it
 * loads the mutated source.
 */
import { registerHooks } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { type Mutant, mutatedFile, sources } from "./Mutant.ts"

export const inject = (mutant: Mutant): void => {
  const source = mutatedFile(mutant)
  const place = pathToFileURL(join(sources, mutant.file)).href
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context)
      return url === place ? { ...loaded, source } : loaded
    }
  })
}
