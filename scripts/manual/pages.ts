/** The generated pages of the manual, by path. */
import { commandsPage } from "./commands.ts"
import { metricsPage } from "./metrics.ts"
import { protocolPage } from "./releases.ts"
import { settingsPage } from "./settings.ts"

export const generatedPages: Readonly<Record<string, (root: string) => string | Promise<string>>> = {
  "docs/internals/protocol.md": protocolPage,
  "docs/reference/commands.md": commandsPage,
  "docs/reference/metrics.md": metricsPage,
  "docs/reference/settings.md": settingsPage
}
