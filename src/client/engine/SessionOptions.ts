/** What a session of a client is made with. */
import type { Effect } from "effect"
import type { Engine } from "./Dispatcher.ts"
import type { Endings } from "./Endings.ts"

export interface SessionOptions {
  readonly engine: Engine
  readonly ttlMillis: number
  readonly label: string
  /** Set if the session is for one lock alone, whose work has to call `beat` this often. */
  readonly progressMillis?: number | undefined
  /** Set if the session is for one lock alone, which stays taken for so long from its grant. */
  readonly atLeastMillis?: number | undefined
  readonly endings: Endings
  /** Called when the last work or handle of an abandoned session has ended. */
  readonly onDrained: () => void
  /** Runs an effect until the client closes, or until the returned function is called. */
  readonly fork: (effect: Effect.Effect<void>) => () => void
}
