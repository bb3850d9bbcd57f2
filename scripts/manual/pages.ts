/** The generated pages of the manual, by path. */
import { commandsPage } from "./commands.ts"
import { metricsPage } from "./metrics.ts"
import { upgradePage } from "./releases.ts"
import { settingsPage } from "./settings.ts"

export const generatedPages: Readonly<Record<string, (root: string) => string | Promise<string>>> = {
  "docs/operate/upgrade.md": upgradePage,
  "docs/reference/commands.md": commandsPage,
  "docs/reference/metrics.md": metricsPage,
  "docs/reference/settings.md": settingsPage
}
