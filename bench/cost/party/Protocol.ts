/**
 * The control channel between the benchmark and a party, which is one of the measured processes. A command is an opcode
 * and an argument, and a response is one number. All three are 64-bit floats, which cost the party almost nothing to
 * decode.
 */

export const controlFd = 3

export const opcodes = {
  /** Advances the clock by the argument, in milliseconds, and runs until idle. Returns the party's progress. */
  step: 0,
  /** Starts the measurement. The argument is an index into `profilers`. */
  begin: 1,
  /** Ends the measurement. Returns the bytes allocated since it began. */
  end: 2,
  /** Collects all garbage. Returns the bytes still in use. */
  collect: 3,
  /** Computes briefly. Valgrind accepts a request only while the program is running. */
  spin: 4,
  /** Adds this many workers to the client, each with its own connection. */
  addWorkers: 5
} as const

export const profilers = ["none", "cpu", "allocation"] as const
export type Profiler = typeof profilers[number]

/** Where a party writes its profile, relative to its working directory. */
export const profileFile = "profile.json"

/** The native function that a party calls when a measurement begins and ends. Callgrind dumps its counts there. */
export const markerFunction = "uv_os_getpriority"
