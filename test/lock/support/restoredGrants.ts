/**
 * Ends the sessions whose locks survive a restore. In these histories, a session's name equals its label.
 */
import type { LockTable } from "../../../src/lock/LockTable.ts"
import { end } from "./commands.ts"

export const endSurvivingSessions = (table: LockTable): void => {
  const { sessions } = table.sessions({ limit: 1_000 }, table.time)
  const lasting = sessions.filter(({ expires, kept }) => expires === "never" || kept)
  table.apply(table.time, lasting.map(({ label }) => end(label)))
}
