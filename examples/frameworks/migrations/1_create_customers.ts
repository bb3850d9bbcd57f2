/** A migration that fails if it is applied twice, and that stays in its transaction until the test ends its work. */
import type { MigrationBuilder } from "node-pg-migrate"
import { work } from "../work.ts"

export const up = async ({ db }: MigrationBuilder): Promise<void> => {
  if (process.env["HAS_SLOW_STATEMENT"] !== undefined) await db.query("SELECT pg_sleep(600)")
  await db.query("CREATE TABLE customers (name text)")
  await work("migration")
}
