/**
 * Builds `dist/` when npm packs, or installs from a git URL or a directory. npm also runs this after every `npm ci`.
 *
 * A clone runs from `src/`, so `npm ci` and `npx holdfast` skip the build there. So does an install without the build
 * tools, as with `--omit=dev`, or in a read-only directory. Packing under those conditions fails with an error.
 *
 * The packed package.json must have no `prepare` script: nothing is left to build, and npm would warn about it on every
 * install of the tarball. The script is therefore renamed during packing, and restored when this runs as `postpack`.
 *
 * This file is JavaScript because it may run on a Node version that cannot strip types.
 */
import { spawnSync } from "node:child_process"
import { accessSync, constants, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { resolve } from "node:path"
import { fileURLToPath } from "node:url"

const root = fileURLToPath(new URL("../../", import.meta.url))
const command = process.env["npm_command"] ?? ""
const isPacking = command === "pack" || command === "publish"

/** `npx` installs the current directory if that provides the command. */
const isForOwnClone = command === "exec" && resolve(process.env["npm_config_local_prefix"] ?? "") === resolve(root)

const isWritable = () => {
  try {
    accessSync(root, constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** Renames a script in package.json. The file is replaced atomically, because others may be reading it. */
const renameScript = (/** @type {string} */ from, /** @type {string} */ to) => {
  const path = `${root}package.json`
  const text = readFileSync(path, "utf8")
  writeFileSync(`${path}.new`, text.replace(`"${from}": "node `, `"${to}": "node `))
  renameSync(`${path}.new`, path)
}

if (process.env["npm_lifecycle_event"] === "postpack") {
  renameScript("prepared", "prepare")
} else if (command !== "ci" && !isForOwnClone && existsSync(`${root}node_modules/rolldown`) && isWritable()) {
  process.exitCode = spawnSync(process.execPath, [`${root}scripts/build/main.ts`], { stdio: "inherit" }).status ?? 1
  if (isPacking && process.exitCode === 0) renameScript("prepare", "prepared")
} else if (isPacking) {
  console.error("Packing requires a build. Run `npm ci` first, in a writable directory.")
  process.exitCode = 1
}
