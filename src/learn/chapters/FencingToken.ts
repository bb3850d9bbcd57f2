/** Chapter 5: a paused client that does not know it has lost the lock. */
import { clientOf, type World } from "../World.ts"
import { holds, isQueued } from "../WorldQueries.ts"
import { type Chapter, elected } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

const hasWritten = ({ storage }: World, name: string): boolean =>
  storage.writes.some(({ by, isRejected }) => by === name && !isRejected)

export const token: Chapter = {
  id: "token",
  scene: "storage",
  title: "Fencing tokens",
  intro: "A lock is a lease: a client that does not renew its session in time loses it. But a client can pause, " +
    "as on a sleeping laptop, and not know that its lease has expired.",
  initial: elected,
  steps: [
    {
      prompt: "Let ann request the lock.",
      showMe: () => [["acquire", "ann"]],
      isDone: (world) => holds(world, "ann") && hasWritten(world, "ann"),
      explanation: "With the lock she received a number, the fencing token. She sent it along with her write to the " +
        "storage."
    },
    {
      prompt: "Let bob request it too.",
      showMe: () => [["acquire", "bob"]],
      isDone: (world) => holds(world, "ann") && isQueued(world, "bob"),
      explanation: "He waits in the queue while ann holds the lock."
    },
    {
      prompt: "Pause ann, and wait until her session expires.",
      showMe: () => [["pause", "ann"]],
      isDone: (world) => clientOf(world, "ann")!.isFrozen && holds(world, "bob") && hasWritten(world, "bob"),
      explanation:
        "She did not renew her session. bob now holds the lock with a higher token, and has written to the " +
        "storage. ann still believes that she holds it."
    },
    {
      prompt: "Resume ann, who was just about to write.",
      showMe: () => [["resume", "ann"]],
      isDone: ({ storage }) => storage.writes.some(({ by, isRejected }) => by === "ann" && isRejected),
      explanation:
        "The storage has seen a higher token, so it rejects her write. No clock or lock service could have " +
        "stopped that write: she sent it before she could know."
    }
  ],
  rules: [rules.token, rules.expiry]
}
