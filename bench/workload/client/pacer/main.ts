/**
 * The pacer thread: sleeps until the next arrivals are due, and notifies the main thread.
 */
import { parentPort, workerData } from "node:worker_threads"
import { nowMillis } from "../../../../test/support/Now.ts"
import { arrivals } from "../Arrivals.ts"
import type { Due, Schedule } from "../Pacer.ts"

const { perSecond, until }: Schedule = workerData

const sleepBuffer = new Int32Array(new SharedArrayBuffer(4))

const notify = (due: Due): void => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- the rule applies to browser windows
  parentPort?.postMessage(due)
}

for (const due of arrivals({ from: nowMillis(), until, perSecond, random: Math.random })) {
  const left = due.dueAt - nowMillis()
  if (left > 0) Atomics.wait(sleepBuffer, 0, 0, left)
  notify(due)
}
notify({ dueAt: until, count: 0 })
