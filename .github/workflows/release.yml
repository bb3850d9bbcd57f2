# Pushing a tag such as v0.2.0 builds that version, and uploads it to each registry that the owner has set up.
# "The first release" in scripts/release/README.md has the steps. Rerunning a failed upload job also updates the release notes.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  nightly:
    uses: ./.github/workflows/nightly.yml
    with:
      parts: '["compatibility", "release"]'

  build:
    needs: [test, nightly]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    outputs:
      coordinates: ${{ steps.result.outputs.coordinates }}
      # The condition of a job cannot read secrets.
      java: ${{ secrets.CENTRAL_TOKEN != '' }}
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 25 }
      - uses: ./.github/actions/maven
      - uses: actions/setup-python@v6
      - uses: actions/setup-go@v6
        with: { go-version: "1.27", cache: false }
      - uses: docker/setup-qemu-action@v4
      - run: sudo apt-get update && sudo apt-get install --yes buildah
      - run: npm ci
      - run: npm run release -- "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" --checked --platform linux/amd64,linux/arm64
      - id: result
        run: echo "coordinates=$(jq --compact-output . release/coordinates.json)" >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v6
        with: { name: release, path: release }

  npm:
    needs: build
    if: vars.NPM_TRUSTED_PUBLISHER == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with: { name: release, path: release }
      - uses: actions/setup-node@v5
        with: { node-version: 26, registry-url: "https://registry.npmjs.org" }
      # npm authenticates with the job's identity token, and adds provenance if the repository is public.
      - run: scripts/release/upload.sh npm https://registry.npmjs.org

  python:
    needs: build
    if: vars.PYPI_TRUSTED_PUBLISHER == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with: { name: release, path: release }
      # Without a password, Twine authenticates with the job's identity token.
      - run: scripts/release/upload.sh python https://upload.pypi.org/legacy/

  java:
    needs: build
    if: needs.build.outputs.java == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with: { name: release, path: release }
      - run: gpg --batch --import <<<"$GPG_PRIVATE_KEY"
        env:
          GPG_PRIVATE_KEY: ${{ secrets.GPG_PRIVATE_KEY }}
      - run: scripts/release/upload.sh java https://central.sonatype.com
        env:
          CENTRAL_TOKEN: ${{ secrets.CENTRAL_TOKEN }}
          GPG_PASSPHRASE: ${{ secrets.GPG_PASSPHRASE }}

  # These uploads need only the workflow's own token.
  github:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions: { contents: write, packages: write }
    env:
      GH_TOKEN: ${{ github.token }}
      IMAGE: ${{ fromJSON(needs.build.outputs.coordinates).image }}
      CHARTS: ${{ fromJSON(needs.build.outputs.coordinates).charts }}
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 0 }
      - uses: actions/download-artifact@v7
        with: { name: release, path: release }
      - run: sudo apt-get update && sudo apt-get install --yes skopeo
      - run: |
          skopeo login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login "${IMAGE%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - run: scripts/release/upload.sh image "$IMAGE"
      - run: scripts/release/upload.sh chart "$CHARTS"
      - run: scripts/release/upload.sh go origin

  # The notes recommend only the packages that were uploaded. Without a status function in its condition, a job does not
  # run after a failed or skipped one.
  announce:
    needs: [npm, python, java, github]
    if: ${{ !cancelled() && needs.github.result == 'success' }}
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions: { contents: write }
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with: { name: release, path: release }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: >-
          node scripts/release/announce/main.ts
          ${{ needs.npm.result == 'success' && 'npm' || '' }}
          ${{ needs.python.result == 'success' && 'python' || '' }}
          ${{ needs.java.result == 'success' && 'java' || '' }}
          >notes.md
      # The README of an npm or Python package recommends its name, which anyone can register until it is uploaded.
      - run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            exec gh release edit "$GITHUB_REF_NAME" --notes-file notes.md
          fi
          shopt -s globstar
          case $(<release/channel) in
            latest) flag=--latest ;;
            next) flag=--prerelease ;;
            backport) flag=--latest=false ;;
          esac
          gh release create "$GITHUB_REF_NAME" release/installers/* release/java/**/*.{jar,pom} \
            ${{ needs.npm.result == 'success' && 'release/npm/*' || '' }} \
            ${{ needs.python.result == 'success' && 'release/python/*' || '' }} \
            "$flag" --verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md
