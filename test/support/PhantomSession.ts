/**
 * Makes a replica diverge, as a bug would: its state gains a session that is not in the log. The session changes no
 * reply, so the clients of the replica stay correct until the comparison runs.
 */
import * as Codec from "../../src/node/codec/Codec.ts"
import type { LockStore } from "../../src/node/LockStore.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { open } from "../lock/support/commands.ts"

export const phantom = "phantom"

export const addPhantomSession = (store: LockStore["Service"], label = phantom): void => {
  const bytes = Codec.batch.encode({ commands: [open(label, 86_400_000)], note: { wallMillis: 0, historyMax: 100 } })
  store.apply({ index: LogIndex.make(0), term: Term.make(0), time: 0, payload: { _tag: "Command", bytes } })
}

export const hasPhantomSession = ({ sessions }: { readonly sessions: ReadonlyArray<{ readonly label: string }> }) =>
  sessions.some(({ label }) => label === phantom)
