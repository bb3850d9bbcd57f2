/**
 * Requires every module to start with a header comment.
 */
import type { Rule } from "./Rule.ts"

export const moduleComment: Rule = {
  name: "module comment",
  appliesTo: (path) => !path.startsWith("bin/"),
  find: ({ text }) =>
    text.startsWith("/**") ? [] : [{ line: 1, message: "must start with a /** comment that describes the module" }]
}
