/** The pages of the manual that are generated, or have a generated table, by path. */
import { commandsPage } from "./commands.ts"
import { metricsTable } from "./metrics.ts"
import { problemsTable } from "./problems.ts"
import { releasesTable } from "./releases.ts"
import { routesTable } from "./routes.ts"
import { settingsPage } from "./settings.ts"
import { type Table, withTable } from "./table.ts"

const tableIn = (page: string, tableOf: (root: string) => Table) => ({
  [page]: (root: string) => withTable(root, page, tableOf(root))
})

export const generatedPages: Readonly<Record<string, (root: string) => string | Promise<string>>> = {
  "docs/reference/commands.md": commandsPage,
  "docs/reference/settings.md": settingsPage,
  ...tableIn("docs/internals/protocol.md", () => releasesTable),
  ...tableIn("docs/reference/http.md", routesTable),
  ...tableIn("docs/reference/messages.md", () => problemsTable),
  ...tableIn("docs/reference/metrics.md", metricsTable)
}
