/** A Vitest setup file. The scope of a cluster that several tests share stays open when one of the tests fails. */
import { beforeEach } from "vitest"
import { saveOpenLogs } from "./Logs.ts"

beforeEach(({ onTestFailed }) => onTestFailed(saveOpenLogs))
