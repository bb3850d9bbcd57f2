/**
 * A PostgreSQL server with an empty database and fsync disabled. PostgreSQL refuses to run as root, so if the test runs
 * as root, the server runs as `nobody`.
 */
import { Context, Effect, Layer } from "effect"
import { chmodSync, chownSync, globSync } from "node:fs"
import { join } from "node:path"
import { find, type Options, type ProgramResult, runProgram, serve } from "../Process.ts"
import { tempDir } from "../TempDir.ts"

/** Debian does not put the servers on the PATH. */
const postgresqlDirectories = globSync("/usr/lib/postgresql/*/bin")

const programs = {
  initdb: find("initdb", postgresqlDirectories) ?? "",
  postgres: find("postgres", postgresqlDirectories) ?? "",
  psql: find("psql", postgresqlDirectories) ?? ""
}

export const isInstalled = Object.values(programs).every((path) => path !== "")

const nobody = { uid: 65_534, gid: 65_534 }
const as: Options = process.getuid?.() === 0 ? nobody : {}

export class PostgreSqlServer extends Context.Service<PostgreSqlServer, {
  /** The host for psql. */
  readonly host: string
  /** Runs statements until the first one fails. Errors include their SQLSTATE. */
  readonly sql: (statements: string) => Effect.Effect<ProgramResult>
}>()("test/fencing/PostgreSqlServer") {
  static readonly layer = Layer.effect(
    PostgreSqlServer,
    Effect.gen(function*() {
      const host = yield* tempDir
      if (as.uid !== undefined) chownSync(host, nobody.uid, nobody.gid)
      chmodSync(host, 0o700)
      const data = join(host, "data")
      const { code, stderr } = yield* runProgram(
        programs.initdb,
        ["-D", data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync", "--no-instructions"],
        "",
        as
      )
      if (code !== 0) return yield* Effect.die(new Error(`initdb: ${stderr}`))
      const psql = ["-h", host, "-U", "postgres", "-X", "-A", "-t", "-q", "-v", "VERBOSITY=verbose"]
      const sql = (statements: string) =>
        runProgram(programs.psql, [...psql, "-v", "ON_ERROR_STOP=1", "-f", "-"], statements)
      const isUp = Effect.map(sql("SELECT 1"), ({ code }) => code === 0)
      const settings = ["listen_addresses=", "fsync=off", "shared_buffers=8MB", "max_connections=20"]
      yield* serve(
        programs.postgres,
        ["-D", data, "-k", host, ...settings.flatMap((setting) => ["-c", setting])],
        isUp,
        as
      )
      return PostgreSqlServer.of({ host, sql })
    })
  )
}
