/** Preloaded into a node, so that even a light load passes through its admission queue. */
import { defaultWindowSize } from "../../../src/node/admission/Window.ts"

Object.assign(defaultWindowSize, { min: 2, initial: 2, max: 2 })
