/** The releases that the upgrade tests cover. */
import { previous, type Released, released } from "../../support/Release.ts"
import { isShort } from "../Options.ts"

export const earlierReleases: ReadonlyArray<Released> = isShort ? [previous] : Object.values(released)
