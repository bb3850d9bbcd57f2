/**
 * Preloaded into each counted process. V8 counts function calls (`NODE_V8_COVERAGE`), and on each SIGUSR2 Node writes
 * the counts since the previous one.
 */
import { takeCoverage } from "node:v8"

process.on("SIGUSR2", takeCoverage)
