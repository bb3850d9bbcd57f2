/**
 * Makes a process run only when the benchmark gives it a step. Between steps it blocks on the control channel.
 *
 * The sockets and files are real. A loopback write is in the receiver's buffer when the call returns, and only one
 * party runs at a time, so each step reads the same bytes in every run. The remaining sources of variation are replaced
 * here: time, random bytes, and the moment at which the log thread responds.
 */
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import timers from "node:timers"
import { Worker } from "node:worker_threads"
import * as Meter from "./Meter.ts"
import { controlFd, opcodes, profilers } from "./Protocol.ts"
import * as VirtualTime from "./VirtualTime.ts"

/** The load generator of the client process. */
export interface Driver {
  readonly onStep: () => void
  readonly progress: () => number
  readonly addWorkers: (count: number) => void
}

const { setImmediate } = timers

/** Whether the program has scheduled work for another iteration of the event loop. */
let isBusy = false

/** Whether the log thread has a request. Its response is delivered once the main thread has nothing else to do. */
let isWriting = false
let deliverResponse: (() => void) | null = null
/** Continues the current step; null unless the step waits for the log thread. */
let resumeStep: (() => void) | null = null

/** Must run before the measured code is loaded. */
export const install = (): void => {
  VirtualTime.install()
  const trackedSetImmediate = (...args: Parameters<typeof setImmediate>) => {
    isBusy = true
    return setImmediate(...args)
  }
  for (const owner of [globalThis, timers]) Object.assign(owner, { setImmediate: trackedSetImmediate })
  Object.assign(crypto, { getRandomValues: fillFromSeed })
  syncBuiltinESMExports()
}

const holdLogThreadResponses = (): void => {
  const { notify } = Atomics
  Atomics.notify = (array, index) => {
    isWriting = true
    return notify(array as Int32Array, index)
  }
  const { emit } = Worker.prototype
  Worker.prototype.emit = function(this: Worker, ...args: Parameters<typeof emit>) {
    if (args[0] !== "message" || !isWriting) return emit.apply(this, args)
    deliverResponse = () => emit.apply(this, args)
    resumeStep?.()
    return true
  }
}

/** V8's `--random-seed` determines `Math.random`. */
const fillFromSeed = (bytes: Uint8Array): Uint8Array => {
  for (let at = 0; at < bytes.length; at++) bytes[at] = Math.random() * 256
  return bytes
}

const scratch = new Uint8Array(65_536)

/** The number of spins depends on the machine's load, so a spin must not allocate or trigger V8 optimization. */
const spin = (): number => scratch.indexOf(1)

const command = new Float64Array(2)
const response = new Float64Array(1)

/** Lets the program start up freely until the first command arrives, and then runs it in lockstep. */
export const serve = (driver?: Driver): void => {
  let endMeasurement = (): number => 0

  const respond = (value: number): void => {
    response[0] = value
    fs.writeSync(controlFd, response)
    if (fs.readSync(controlFd, command, 0, command.byteLength, null) === 0) process.exit()
  }
  const execute = (opcode: number, argument: number): number => {
    if (opcode === opcodes.end) return endMeasurement()
    if (opcode === opcodes.collect) return Meter.retainedBytes()
    if (opcode === opcodes.spin) return spin()
    if (opcode === opcodes.begin) endMeasurement = Meter.begin(profilers[argument]!)
    if (opcode === opcodes.addWorkers) driver?.addWorkers(argument)
    return 0
  }
  const startNextStep = (): void => {
    while (command[0] !== opcodes.step) respond(execute(command[0]!, command[1]!))
    VirtualTime.advance(command[1]!)
    driver?.onStep()
    setImmediate(endStepWhenIdle)
  }
  // Each iteration of the event loop reads the sockets before it runs this.
  const endStepWhenIdle = (): void => {
    if (isBusy) {
      isBusy = false
      setImmediate(endStepWhenIdle)
    } else if (isWriting) {
      const deliver = deliverResponse
      resumeStep = deliver === null ? endStepWhenIdle : null
      if (deliver === null) return
      ;[isWriting, deliverResponse] = [false, null]
      deliver()
      setImmediate(endStepWhenIdle)
    } else {
      respond(driver?.progress() ?? 0)
      startNextStep()
    }
  }
  fs.read(controlFd, command, 0, command.byteLength, null, () => {
    holdLogThreadResponses()
    startNextStep()
  })
}
