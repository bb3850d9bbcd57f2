/**
 * A PostgreSQL row protected by a lock. Two tellers deposit into one account: each acquires the lock, reads the
 * balance, and writes the new total. One of them stalls for longer than its lease, so the other acquires the lock
 * meanwhile.
 *
 * Without a fence, the stalled teller overwrites the other's deposit. With the fence, PostgreSQL rejects the stale
 * write, and the teller retries. Requires `psql` with a scratch database (set PGHOST, PGUSER and so on) and a node
 * (HOLDFAST_HTTP).
 */
import { postgresqlFence, postgresqlStaleToken } from "holdfast/fencing"
import { spawnSync } from "node:child_process"

const node = process.env["HOLDFAST_HTTP"] ?? "http://127.0.0.1:8081"

interface Lock {
  readonly session: string
  readonly token: number
}

const post = (operation: string, body: object): Promise<Response> =>
  fetch(`${node}/v1/locks/account-1/${operation}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body)
  })

/** Uses the shortest lease and never renews it, so that it expires quickly. */
const acquire = async (label: string): Promise<Lock> => {
  const response = await post("acquire", { label, ttlMs: 1000, waitMs: 60_000 })
  if (!response.ok) throw new Error(await response.text())
  return await response.json() as Lock
}

/** Releasing a lost lock is rejected, which is harmless. */
const release = (lock: Lock) => post("release", lock)

const sql = (statements: string): string => {
  const { status, stderr, stdout } = spawnSync("psql", ["-XAtq", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=verbose"], {
    input: statements,
    encoding: "utf8"
  })
  if (status !== 0) throw new Error(stderr)
  return stdout.trim()
}

const readBalance = () => Number(sql("SELECT balance FROM account WHERE id = 1;"))

type Write = (balance: number, token: number) => void

const writeUnfenced: Write = (balance) => void sql(`UPDATE account SET balance = ${balance} WHERE id = 1;`)

/** The fence and the update are in one transaction, so both take effect or neither does. */
const writeFenced: Write = (balance, token) =>
  void sql(`BEGIN; SELECT holdfast_fence('account-1', ${token});
            UPDATE account SET balance = ${balance} WHERE id = 1; COMMIT;`)

/** Deposits 10. `meanwhile` runs between the read and the write. */
const deposit = async (teller: string, meanwhile: () => Promise<void>, write: Write): Promise<void> => {
  const lock = await acquire(teller)
  const balance = readBalance()
  console.log(`  ${teller} has the lock, with token ${lock.token}, and reads ${balance}`)
  await meanwhile()
  try {
    write(balance + 10, lock.token)
    console.log(`  ${teller} writes ${balance + 10}`)
  } catch (error) {
    if (!String(error).includes(postgresqlStaleToken)) throw error
    console.log(`  ${teller} is rejected because the token is stale, and retries`)
    return deposit(teller, nothing, write)
  }
  await release({ session: lock.session, token: lock.token })
}

const nothing = () => Promise.resolve()

/** Ann stalls until her lease has expired and Ben has made his deposit. */
const twoTellers = async (write: Write) => {
  sql("UPDATE account SET balance = 100 WHERE id = 1;")
  await deposit("Ann", () => deposit("Ben", nothing, write), write)
  console.log(`  two payments of 10 into 100 make ${readBalance()}`)
}

sql(`SET client_min_messages = error; ${postgresqlFence}
     CREATE TABLE IF NOT EXISTS account (id int PRIMARY KEY, balance int NOT NULL);
     INSERT INTO account VALUES (1, 100) ON CONFLICT DO NOTHING;`)
console.log("without the fence")
await twoTellers(writeUnfenced)
console.log("with the fence")
await twoTellers(writeFenced)
