/**
 * Variables from a file with Windows line endings and a byte order mark.
 */
import { assert, it } from "@effect/vitest"
import { normalizeEnv } from "../../../src/cli/process/EnvLineEndings.ts"

it("normalizeEnv strips CR and byte order marks from HOLDFAST_ variables, except HOLDFAST_LOCK", () => {
  const variables = {
    "\ufeffHOLDFAST_NODE_ID": "node1\r",
    HOLDFAST_DATA_DIR: "/var/lib/holdfast\r",
    HOLDFAST_HOST: "10.0.0.1",
    HOLDFAST_LOCK: "any name\r",
    OTHER: "value\r"
  }
  normalizeEnv(variables)
  assert.deepStrictEqual(variables, {
    HOLDFAST_NODE_ID: "node1",
    HOLDFAST_DATA_DIR: "/var/lib/holdfast",
    HOLDFAST_HOST: "10.0.0.1",
    HOLDFAST_LOCK: "any name\r",
    OTHER: "value\r"
  } as never)
})
