/**
 * Variables from a file with the line ends and the byte-order mark of Windows.
 */
import { assert, it } from "@effect/vitest"
import { mend } from "../../../src/cli/process/EnvNormalization.ts"

it("Variables from a file that was saved on Windows mean what they say", () => {
  const variables = {
    "\ufeffHOLDFAST_NODE_ID": "node1\r",
    HOLDFAST_DATA_DIR: "/var/lib/holdfast\r",
    HOLDFAST_HOST: "10.0.0.1",
    HOLDFAST_LOCK: "any name\r",
    OTHER: "value\r"
  }
  mend(variables)
  assert.deepStrictEqual(variables, {
    HOLDFAST_NODE_ID: "node1",
    HOLDFAST_DATA_DIR: "/var/lib/holdfast",
    HOLDFAST_HOST: "10.0.0.1",
    HOLDFAST_LOCK: "any name\r",
    OTHER: "value\r"
  } as never)
})
