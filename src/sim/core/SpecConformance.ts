/**
 * Checks every node against the lock specification. For each committed entry, the lock table must return the same
 * replies as the specification, which shares no code with it. That covers mutual exclusion, ordering, leases, tokens
 * and retries. Each node's state must also match the history, whether it was built from entries or from a snapshot.
 */
import { LockSpec } from "../../spec/LockSpec.ts"
import { fail, type Invariant, isSame } from "../World.ts"
import type { SimNode } from "./SimNode.ts"
import { commandsOf, SimStateMachine } from "./SimStateMachine.ts"
import type { SimWorld } from "./SimWorld.ts"

export const make = ({ reference }: SimWorld): Invariant<SimNode> => {
  const spec = new LockSpec()
  /** The expected reply hash at each log index, computed by the reference state machine. */
  const history: Array<number> = [new SimStateMachine().hash]
  const check = ({ disk: { stored }, id, machine }: SimNode): void => {
    if (history[machine.index] !== machine.hash) {
      fail(`${id} has replies up to entry ${machine.index} that differ from the history`)
    }
    if (stored === null) return
    const { image: { hash, index }, snapshot } = stored
    if (history[index] !== hash) fail(`${id} has a snapshot at entry ${index} that differs from the history`)
    if (index !== snapshot.index) fail(`${id} has snapshot data that does not match its metadata`)
  }
  return {
    name: "the specification",
    committed: (entry) => {
      const given = reference.apply(entry)
      history.push(reference.hash)
      const commands = commandsOf(entry)
      const expected = spec.apply(entry.time, commands)
      if (!isSame(given, expected)) fail(describeMismatch(entry.index, commands, given, expected))
    },
    turned: ({ node }) => check(node),
    restarted: (node) => {
      check(node)
      const { disk: { stored }, id, machine } = node
      if (stored && machine.table.digest() !== stored.image.digest) {
        fail(`${id} restores a different state from the snapshot at ${stored.image.index}`)
      }
    }
  }
}

export const describeMismatch = (index: number, commands: unknown, given: unknown, expected: unknown): string =>
  `entry ${index} has commands ${JSON.stringify(commands)} and replies ${JSON.stringify(given)}; ` +
  `expected ${JSON.stringify(expected)}`
