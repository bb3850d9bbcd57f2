/** Generates the table of problem types by HTTP status. */
import { problems } from "../../src/api/ProblemKinds.ts"
import { codeList, type Table } from "./table.ts"

const kinds = Object.entries(problems)
const statuses = [...new Set(kinds.map(([, { status }]) => status))].toSorted((a, b) => a - b)

export const problemsTable: Table = {
  source: "src/api/ProblemKinds.ts",
  columns: ["status", "`type` ends with"],
  rows: statuses.map((status) => [
    status,
    codeList(kinds.filter(([, kind]) => kind.status === status).map(([slug]) => slug))
  ])
}
