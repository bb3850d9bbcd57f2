/**
 * The public APIs of the Java client and the Spring Boot starter, and the starter's properties. Listing them needs a
 * JDK and Maven, so they have their own snapshot, which `npm run check -- java` verifies.
 */
import { Effect } from "effect"
import { globSync, readFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { classPathOf, javaPrograms, jvmOptions, maven, temporaryProject, writeClassPath } from "../packages/maven.ts"
import { exec, root } from "../packages/tools.ts"
import { snapshotDirectory, type Surface } from "./Snapshot.ts"

export const javaDirectory = join(snapshotDirectory, "../java")

const lister = join(root, javaPrograms, "src/main/java/holdfast/surface/ApiLister.java")

const apiOf = Effect.fnUntraced(function*(module: string) {
  const jar = globSync(join(module, "target/holdfast-*[0-9].jar"))[0]!
  const classPath = [jar, classPathOf(module)].join(delimiter)
  return (yield* exec(module, ["java", ...jvmOptions, "-cp", classPath, lister, jar])).trimEnd().split("\n")
})

interface Metadata {
  readonly properties: ReadonlyArray<{ readonly name: string; readonly type: string; readonly defaultValue?: unknown }>
}

const propertiesOf = (starter: string): ReadonlyArray<string> => {
  const file = join(starter, "target/classes/META-INF/spring-configuration-metadata.json")
  const { properties }: Metadata = JSON.parse(readFileSync(file, "utf8"))
  return properties.map(({ defaultValue = null, name, type }) => `${name}: ${type} = ${JSON.stringify(defaultValue)}`)
}

/** Lists the surface of a project that was packaged with `writeClassPath`. */
export const surfaceOf = (project: string): Effect.Effect<Surface> =>
  Effect.all({
    client: apiOf(join(project, "client")),
    starter: apiOf(join(project, "spring-boot-starter")),
    properties: Effect.sync(() => propertiesOf(join(project, "spring-boot-starter")))
  })

/** Builds the current sources, and lists their surface. */
export const javaSurface = Effect.scoped(Effect.gen(function*() {
  const project = yield* temporaryProject
  yield* maven(project, "-Dmaven.test.skip", "package", ...writeClassPath)
  return yield* surfaceOf(project)
}))
