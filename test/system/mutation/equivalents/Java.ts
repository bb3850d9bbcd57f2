/** The mutants of the Java client that change no observable behavior. */
import type { Equivalent } from "../Area.ts"

export const equivalents: ReadonlyArray<Equivalent> = [
  {
    file: "IdleSessions.java",
    source: "time < sweepAt",
    change: "changed conditional boundary",
    reason: "The timer is set again for the same time."
  },
  {
    file: "Lease.java",
    source: "sentAt > old.renewedAt",
    change: "changed conditional boundary (1 of 2)",
    reason: "The new state equals the old state."
  },
  {
    file: "LeaseClock.java",
    source: "System.nanoTime() - start",
    change: "Replaced long subtraction with addition",
    reason: "Only differences between readings are used, so a constant offset has no effect."
  },
  {
    file: "Millis.java",
    source: "duration.compareTo(LONGEST) >= 0",
    change: "changed conditional boundary",
    reason: "Both branches convert LONGEST to FOREVER."
  }
]
