/**
 * Runs the load generators of packages for other languages.
 *
 * A generator's last argument is the servers' addresses, separated by commas. It prints one line when it is ready, and
 * responds to each input line `WORKERS CLIENTS SECONDS hot|own|RATE` with the figures of that run as JSON.
 */
import { Effect, type Scope } from "effect"
import { decodeFigures, lineServer, type Requirements, type System } from "./System.ts"

export interface Driver extends Pick<System, "hasOpenLoop" | "version"> {
  readonly name: string
  readonly command: ReadonlyArray<string>
  /** Loads with more clients are skipped. */
  readonly clientsMax?: number
  /** If waiters poll, the load with one lock is skipped. */
  readonly polls?: true
}

export interface Package extends Requirements {
  /** Builds the generators. */
  readonly drivers: Effect.Effect<ReadonlyArray<Driver>, never, Scope.Scope>
}

export const systemsOf = ({ drivers }: Package, pids: ReadonlyArray<number>, addresses: ReadonlyArray<string>) =>
  Effect.flatMap(
    drivers,
    Effect.forEach(({ clientsMax = Infinity, command: [program = "", ...args], polls, ...system }) =>
      Effect.map(lineServer(program, [...args, addresses.join(",")]), (request): System => ({
        ...system,
        pids,
        run: ({ connections, hot, rate, seconds, workers }) =>
          connections > clientsMax || (hot && polls)
            ? Effect.succeed(null)
            : Effect.flatMap(
              request(`${workers} ${connections} ${seconds} ${rate ?? (hot ? "hot" : "own")}`),
              decodeFigures
            )
      }))
    )
  )
