/**
 * Rehearses a release of HEAD, and publishes nothing. Each test uploads an artifact to a local registry with the
 * workflow's script, installs it from there in an empty folder, and uses it.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect } from "effect"
import { globSync, readdirSync, readFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { jvmOptions, maven } from "../../../scripts/packages/maven.ts"
import { findPython, kubernetesModule } from "../../../scripts/packages/tools.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import { limits, podman } from "../../support/Podman.ts"
import { has } from "../../support/Prerequisite.ts"
import { runIn, start, untilPrints } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as Image from "../deploy/Image.ts"
import { withTestedShedLock } from "../java/boot.ts"
import { installWithoutNode } from "./Installers.ts"
import * as Registries from "./Registries.ts"
import { evict, makeProject, Rehearsal } from "./Rehearsal.ts"

const granted = /fencing token \d+/

const controller = (goModule: string) => `package main

import (
	"context"
	"log"

	"${goModule}"
	"${goModule}/kubernetes"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	lock := must(kubernetes.New(must(holdfast.New(holdfast.Config{})), kubernetes.Config{Name: "leader", Identity: "a"}))
	record := resourcelock.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15}
	if err := lock.Create(context.Background(), record); err != nil {
		log.Fatal(err)
	}
	log.Println("leading with fencing token", must(lock.Token()))
}`

/** Pushes the Go tags to a local repository, and returns the variables with which Go fetches only local files. */
const publishGo = Effect.gen(function*() {
  const { clone, upload, url } = yield* Rehearsal
  const { directory, run, write } = yield* makeProject()
  const repository = join(directory, "holdfast.git")
  yield* run("git", "clone", "--quiet", "--bare", "--shared", "--no-tags", clone, repository)
  yield* run(upload, "go", repository)
  write(
    "gitconfig",
    `[url "file://${repository}"]\ninsteadOf = ${url}\ninsteadOf = ${url}.git\n` +
      `[protocol]\nallow = never\n[protocol "file"]\nallow = always\n`
  )
  for (const module of [".", ".."]) yield* runIn(join(kubernetesModule, module))("go", "mod", "download")
  const cache = (yield* run("go", "env", "GOMODCACHE")).trim()
  const prefix = `${url.replace("https://", "")}.git`
  yield* evict(() => [
    ...globSync(`${cache}/{,cache/download/}${prefix}*`),
    ...globSync(`${cache}/cache/vcs/*.info`)
      .flatMap((file) => readFileSync(file, "utf8").includes(url) ? [file, file.replace(/\.info$/, "")] : [])
  ])
  return {
    GIT_CONFIG_GLOBAL: join(directory, "gitconfig"),
    // Go indexes a cached module by its path, and an earlier rehearsal had other files under the same version.
    GODEBUG: "goindex=0",
    GONOPROXY: prefix,
    GOPROXY: `file://${cache}/cache/download`,
    GOSUMDB: "off"
  }
})

/** Uploads the bundle with a new signing key, checks its files, and returns the directory with the unpacked bundle. */
const publishJava = Effect.gen(function*() {
  const { upload } = yield* Rehearsal
  const central = yield* Registries.formUploads("bundle", "Bearer token")
  const variables = { GNUPGHOME: yield* tempDir, GPG_PASSPHRASE: "passphrase", CENTRAL_TOKEN: "token" }
  const { directory, read, run } = yield* makeProject(variables)
  yield* Effect.addFinalizer(() => Effect.orDie(run("gpgconf", "--kill", "gpg-agent")))
  yield* run("gpg", "--batch", "--passphrase=passphrase", "--quick-generate-key", "rehearsal@example.com", "ed25519")
  yield* run(upload, "java", central.url)
  yield* run("jar", "--extract", "--file", join(central.directory, "bundle.zip"))
  const filesOf = (pattern: string) => globSync(`**/${pattern}`, { cwd: directory })
  const counts = ["*.pom", "*.jar", "*-sources.jar", "*-javadoc.jar", "*.md5"].map((glob) => filesOf(glob).length)
  assert.deepStrictEqual(counts, [3, 6, 2, 2, 9])
  for (const file of filesOf("*.{pom,jar}")) yield* run("gpg", "--verify", `${file}.asc`, file)
  for (const element of ["name", "description", "url", "licenses", "developers", "scm"]) {
    assert.include(read(filesOf("holdfast-parent-*.pom")[0]!), `\n  <${element}`)
  }
  return directory
})

const toolchains = [Toolchains.go, Toolchains.java, Toolchains.pythonWith("ensurepip")]
const canRun = has(
  ...Image.prerequisites,
  ...toolchains,
  "curl",
  "debootstrap",
  "docker-registry",
  "gpg",
  "helm",
  "skopeo"
)

describe.runIf(canRun)("A rehearsed release", () => {
  layer(Rehearsal.layer, { excludeTestServices: true })((it) => {
    it.effect("npm installs the package, and the program of its README acquires a lock", () =>
      Effect.gen(function*() {
        const { blockOf, upload, url } = yield* Rehearsal
        const registry = yield* Registries.npm
        const { read, run, write } = yield* makeProject({ npm_config_cache: yield* tempDir })
        yield* run(upload, "npm", registry, `--${registry.replace("http:", "")}/:_authToken=token`)
        yield* run("npm", "init", "--yes")
        yield* run("npm", "install", "holdfast", "--registry", registry)
        assert.strictEqual(JSON.parse(read("node_modules/holdfast/package.json")).repository.url, `git+${url}.git`)
        write("invoices.mjs", blockOf(read("node_modules/holdfast/README.md"), "ts"))
        assert.match(yield* run("node", "invoices.mjs"), granted)
      }))

    it.effect("the archive and the Debian package run a secure node and a job on a host without Node", () =>
      Effect.gen(function*() {
        const directory = join((yield* Rehearsal).clone, "release/installers")
        const counts = ["*.tar.gz", "*.deb", "*.rpm"].map((glob) => globSync(glob, { cwd: directory }).length)
        assert.deepStrictEqual(counts, [3, 2, 2])
        assert.match(yield* installWithoutNode(directory), /All steps have passed$/)
      }))

    it.effect("the release notes recommend only the packages that were uploaded", () =>
      Effect.gen(function*() {
        const { clone, version } = yield* Rehearsal
        const { run } = yield* makeProject()
        const notes = yield* run("node", join(clone, "scripts/release/announce/main.ts"), "npm")
        assert.include(notes, `npm install holdfast@${version}`)
        assert.include(notes, "| Python | Not published. Install it from a clone |")
      }))

    it.effect("pip installs the wheel and the source distribution, and each acquires a lock", () =>
      Effect.gen(function*() {
        const { blockOf, upload, version } = yield* Rehearsal
        const index = yield* Registries.formUploads("content", `Basic ${btoa("__token__:token")}`)
        const { directory, read, run, write } = yield* makeProject({
          TWINE_USERNAME: "__token__",
          TWINE_PASSWORD: "token"
        })
        yield* run(upload, "python", index.url)
        const names = ["-py3-none-any.whl", ".tar.gz"].map((suffix) => `holdfast_client-${version}${suffix}`)
        assert.sameMembers(readdirSync(index.directory), names)
        yield* run(findPython("ensurepip")!, "-m", "venv", "venv")
        yield* run("venv/bin/pip", "download", "--dest", index.directory, "flit_core", ...Toolchains.pythonDependencies)
        for (const form of ["--only-binary", "--no-binary"]) {
          const flags = ["--no-index", "--no-cache-dir", "--find-links", index.directory, `${form}=holdfast-client`]
          yield* run("venv/bin/pip", "install", "--force-reinstall", ...flags, "holdfast-client")
          const [metadata] = globSync("venv/lib/*/site-packages/holdfast_client-*/METADATA", { cwd: directory })
          write("invoices.py", blockOf(read(metadata!), "python"))
          assert.match(yield* run("venv/bin/python", "invoices.py"), granted)
        }
      }))

    it.effect("go get installs each module from its tag, and each acquires a lock", () =>
      Effect.gen(function*() {
        const { blockOf, goModule, nodeUrl, version } = yield* Rehearsal
        const variables = { ...yield* publishGo, HOLDFAST_HTTP: nodeUrl }
        for (const module of [goModule, `${goModule}/kubernetes`]) {
          const { read, run, write } = yield* makeProject(variables)
          yield* run("go", "mod", "init", "invoices")
          yield* run("go", "get", module)
          assert.include(read("go.mod"), `${module} v${version}`)
          const readme = (yield* run("go", "list", "-m", "-f", "{{.Dir}}/README.md", module)).trim()
          write("main.go", module === goModule ? blockOf(readFileSync(readme, "utf8"), "go") : controller(goModule))
          assert.match(yield* run("sh", "-c", "go run . 2>&1"), granted)
        }
      }))

    it.effect("Maven resolves the starter and the client from the signed bundle, and a job acquires a lock", () =>
      Effect.gen(function*() {
        const { blockOf, clone, mavenGroup } = yield* Rehearsal
        const repository = `<repositories><repository><id>rehearsal</id><url>file://${yield* publishJava}</url>
          <releases><checksumPolicy>fail</checksumPolicy></releases></repository></repositories>`
        yield* evict(() => [join(homedir(), ".m2/repository", ...mavenGroup.split("."))])
        const readme = readFileSync(join(clone, "clients/java/spring-boot-starter/README.md"), "utf8")
        const { directory, write } = yield* makeProject()
        const pom = withTestedShedLock(blockOf(readme, "xml")).replace("<groupId>holdfast<", `<groupId>${mavenGroup}<`)
        write("pom.xml", pom.replace("</project>", `${repository}$&`))
        write("src/main/resources/application.properties", blockOf(readme, "properties"))
        write("src/main/java/reports/Reports.java", blockOf(readme, "java"))
        yield* maven(directory, "package")
        const application = yield* start(["java", ...jvmOptions, "-jar", "target/reports-1.jar"], { cwd: directory })
        yield* untilPrints(application, granted, 180_000)
        assert.notInclude(application.stdout(), "ERROR")
      }))

    it.effect("Helm pulls the chart, and the image that it names by default acquires a lock", () =>
      Effect.gen(function*() {
        const { charts, image, nodeAddress, upload, version } = yield* Rehearsal
        const registry = yield* Registries.oci
        const local = (name: string) => name.replace("example.com", registry)
        const { run } = yield* makeProject({ HELM_CACHE_HOME: yield* tempDir })
        yield* run(upload, "image", local(image), "--dest-tls-verify=false")
        yield* run(upload, "chart", local(charts), "--plain-http")
        const objects = yield* run("helm", "template", "holdfast", `${local(charts)}/holdfast`, "--plain-http")
        assert.deepStrictEqual([...new Set(objects.match(/(?<= image: "?)[^"\s]+/g))], [`${image}:${version}`])
        const pulled = `${local(image)}:${version}`
        yield* Effect.acquireRelease(
          podman("pull", "--tls-verify=false", pulled),
          () => Effect.ignore(podman("rmi", pulled))
        )
        assert.include(yield* podman("image", "inspect", "--format={{.HealthCheck}}", pulled), "health.js")
        const flags = ["--rm", "--network=host", ...limits, `--env=HOLDFAST_NODES=${nodeAddress}`]
        const command = ["run", "image", "--", "sh", "-c", "echo fencing token $HOLDFAST_TOKEN"]
        assert.match(yield* podman("run", ...flags, pulled, ...command), granted)
      }))
  })
})
