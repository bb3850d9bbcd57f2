/**
 * Copies a data directory before and after each step that changes its names, as a crash at that step would leave it.
 */
import { vi } from "@effect/vitest"
import { Effect } from "effect"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"
import { tempDir } from "../../support/TempDir.ts"
import { copyFiles } from "./Damage.ts"

const steps = ["fsyncSync", "mkdirSync", "renameSync", "rmSync"] as const

/** Runs the effect. Returns the images, and the steps in order, such as `renameSync log.sqlite.new`. */
export const crashImagesOf = Effect.fnUntraced(function*<E>(dataDir: string, effect: Effect.Effect<unknown, E>) {
  const root = yield* tempDir
  const [images, taken]: [Array<string>, Array<string>] = [[], []]
  let isCopying = false
  const capture = (): void => {
    isCopying = true
    const image = join(root, String(images.length))
    fs.mkdirSync(image)
    copyFiles(dataDir, image)
    images.push(image)
    isCopying = false
  }
  const spies = steps.map((step) => {
    const original = fs[step] as (...args: ReadonlyArray<unknown>) => undefined
    return vi.spyOn(fs, step).mockImplementation((...args: ReadonlyArray<unknown>) => {
      const [target] = args
      const isEffective = step !== "rmSync" || fs.existsSync(target as string)
      if (isCopying || !isEffective) return original(...args)
      taken.push(typeof target === "string" ? `${step} ${target.slice(dataDir.length + 1)}` : step)
      capture()
      return original(...args)
    })
  })
  syncBuiltinESMExports()
  const restore = Effect.sync(() => {
    for (const spy of spies) spy.mockRestore()
    syncBuiltinESMExports()
  })
  yield* Effect.ensuring(effect, restore)
  capture()
  return { images, steps: taken }
})
