/**
 * A three-part report that only one host writes at a time. If the lock is lost, it writes no further parts, because
 * another host may have started. `report.test.ts` tests this by making the client lose the lock.
 */
import type { Client } from "holdfast/promise"

export type Write = (part: string, token: number) => Promise<void>

export const writeReport = (locks: Client, write: Write): Promise<void> =>
  locks.withLock("report", { wait: "1 minute" }, async ({ signal, token }) => {
    const next = async (part: string) => {
      signal.throwIfAborted()
      await write(part, token)
    }
    await next("sales")
    await next("stock")
    await next("staff")
  })
