/**
 * Bugs in the port for clients of Redis. The first one had two holders of a cron job in the earliest attempt at it.
 */
import type { Mutant } from "../Mutant.ts"

const drive = { drive: "node", needsRedis: true } as const

export const redisMutants: ReadonlyArray<Mutant> = [
  {
    name: "whoever asks for a lock with the value that is on it is told that he has it",
    file: "server/redis/KeyCommands.ts",
    from: "condition === \"NX\" && !keys.has(key)",
    to: "condition === \"NX\" && (!keys.has(key) || keys.value(key) === value)",
    ...drive
  },
  {
    name: "a command takes a lock on the word of another one that has changed meanwhile",
    file: "server/redis/Transaction.ts",
    from: "    if (tokens.size > 0) yield* verify(ground, run, seen)\n",
    to: "",
    ...drive
  },
  {
    name: "a client that is refused one of two locks keeps the other",
    file: "server/redis/Transaction.ts",
    from: "    Effect.onError(() => undo),\n",
    to: "",
    ...drive
  },
  {
    name: "a client whose next command has come keeps its place in the queue",
    file: "server/redis/ClusterBackend.ts",
    from: "Effect.sync(() => forget(\"withdraw\"))",
    to: "Effect.sync(() => forget())",
    ...drive
  }
]
