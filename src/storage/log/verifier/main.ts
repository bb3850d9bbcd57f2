/**
 * The entry point of the thread that verifies an open log.
 */
import { parentPort, workerData } from "node:worker_threads"
import { findCorruption } from "./OpenLogCheck.ts"

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
parentPort!.postMessage(findCorruption(workerData))
