/**
 * The list of source rules, and the files that they apply to. `npm run check` runs them, and `test/tidy.test.ts` checks
 * that each detects a violation.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { moduleComment } from "./moduleHeader.ts"
import type { Rule } from "./Rule.ts"
import { parse, type Source } from "./Source.ts"
import { assertsSomething } from "./testAssertions.ts"

export const rules: ReadonlyArray<Rule> = [moduleComment, assertsSomething]

/** All source files of the project. */
export const readProject = (root: string): ReadonlyArray<Source> =>
  globSync(["{src,test,scripts,bench,examples}/**/*.ts", "bin/*.js", "*.ts"], { cwd: root })
    .map((path) => path.replaceAll("\\", "/"))
    .toSorted()
    .map((path) => parse(path, readFileSync(join(root, path), "utf8")))

/** The findings of a rule, formatted for printing. */
export const findings = (rule: Rule, project: ReadonlyArray<Source>): ReadonlyArray<string> =>
  project
    .filter(({ path }) => rule.appliesTo(path))
    .flatMap((source) =>
      rule.find(source).map(({ line, message }) => `${source.path}:${line} ${rule.name}: ${message}`)
    )
