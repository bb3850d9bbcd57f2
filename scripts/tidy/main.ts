/**
 * `npm run check -- tidy` prints all violations of the project's source rules, and fails if there are any.
 */
import { findings, readProject, rules } from "./rules.ts"

const project = readProject(process.cwd())
const found = rules.flatMap((rule) => findings(rule, project))
for (const finding of found) console.error(finding)
if (found.length > 0) process.exitCode = 1
