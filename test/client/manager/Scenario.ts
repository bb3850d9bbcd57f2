/**
 * Each scenario runs with many seeds, and the first run must equal its transcript in `clients/transcripts`, which the
 * other languages replay. `npx vitest run test/client/manager --update` rewrites the transcripts.
 */
import { expect } from "vitest"
import { type Setup, World } from "./World.ts"

const seeds = Array.from({ length: 25 }, (_, at) => 1 + 7_919 * at)

export const scenario = async (file: string, setup: Setup, run: (world: World, seed: number) => void) => {
  const worlds = seeds.map((seed) => new World({ ...setup, seed, hasTranscript: seed === seeds[0] }))
  worlds.forEach((world, at) => run(world, seeds[at]!))
  await expect(`${worlds[0]!.transcript.join("\n")}\n`).toMatchFileSnapshot(
    `../../../clients/transcripts/${file}.jsonl`
  )
}

/** Holds a lock until the client has a spare, and returns the active node. */
export const establish = (world: World, ttlMillis = 15_000) => {
  world.hold(ttlMillis)
  world.run(Math.min(ttlMillis, 12_000) + 1_000)
  return world.active!.node
}
