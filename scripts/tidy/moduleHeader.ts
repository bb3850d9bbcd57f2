/**
 * Requires every module to start with a concise header comment.
 */
import type { Rule } from "./Rule.ts"

const moduleCommentLengthMin = 40
const moduleCommentLinesMax = 12

export const moduleComment: Rule = {
  name: "module comment",
  appliesTo: (path) => !path.startsWith("bin/"),
  find: ({ comments: [first] }) => {
    if (first === undefined || first.start !== 0 || first.type !== "Block" || !first.value.startsWith("*")) {
      return [{ line: 1, message: "must start with a /** comment that describes the module" }]
    }
    const lines = first.value.split("\n").filter((line) => /\w/.test(line))
    if (lines.length > moduleCommentLinesMax) {
      return [{ line: 1, message: `the header has ${lines.length} lines; the limit is ${moduleCommentLinesMax}` }]
    }
    return lines.join("").length < moduleCommentLengthMin
      ? [{ line: 1, message: "the header is too short to describe the module" }]
      : []
  }
}
