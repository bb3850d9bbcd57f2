/**
 * `npm run docs:settings` regenerates `docs/reference/settings.md` from the setting definitions.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { settingsPage } from "./page.ts"

writeFileSync(join(import.meta.dirname, "../../docs/reference/settings.md"), settingsPage())
