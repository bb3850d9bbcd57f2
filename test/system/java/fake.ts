/** Replays the sequences of `test/scenarios/fakes` against the server of `FakeCluster`. */
import { delimiter, join } from "node:path"
import { classPathOf, jvmOptions } from "../../../scripts/packages/maven.ts"
import { assertFakeMatches } from "../../scenarios/fakes/Replay.ts"
import { runIn } from "../../support/Process.ts"

/** The project is from `copyJavaSources`, and was built with its tests. */
export const assertJavaFakeMatches = (project: string) => {
  const client = join(project, "client")
  const classPath = ["target/classes", "target/test-classes", classPathOf(client)].join(delimiter)
  const command = ["java", ...jvmOptions, "-cp", classPath, "holdfast.internal.Replay"]
  return assertFakeMatches((...files) => runIn(client)(...command, ...files))
}
