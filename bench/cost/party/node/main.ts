/**
 * A node in lockstep. The first argument is the path of the bundled CLI, and the others are passed to it.
 */
import { createRequire } from "node:module"
import * as Lockstep from "../Lockstep.ts"

const [cli] = process.argv.splice(2, 1)

Lockstep.install()
Lockstep.serve()
createRequire(import.meta.url)(cli!)
