# Pushing a tag such as v0.2.0 publishes the npm package, the container image and the release notes of that version.
#
# Register this workflow as a trusted publisher of the package (npmjs.com, Settings, Trusted Publisher). The workflow
# then needs no npm token.
#
# Publish the first version manually, because npm can trust a workflow only for an existing package: run
# `npm run release` and `npm publish release/*.tgz --access public`, register the publisher, and push the version's tag.
# The workflow then skips npm and publishes the other artifacts.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  compatibility:
    uses: ./.github/workflows/nightly.yml
    with:
      parts: '["compatibility"]'

  package:
    needs: [test, compatibility]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
      - run: npm ci
      # npm verifies that this URL matches the repository that runs the workflow.
      - run: npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm run release -- --checked
      # Trusted publishing requires npm 11.5.1 or later. An existing version is not published again.
      - run: |
          npm view "holdfast@${GITHUB_REF_NAME#v}" version ||
            npx --yes npm@11 publish ./release/*.tgz --provenance --access public
      - run: gh release create "$GITHUB_REF_NAME" release/*.tgz release/*.whl release/*.jar release/*.pom --verify-tag --title "$GITHUB_REF_NAME" --notes-file release/notes.md
        env:
          GH_TOKEN: ${{ github.token }}

  image:
    needs: package
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      # The image is built from the package.
      - run: npm ci && npm pack
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: docker/metadata-action@v5
        id: names
        with:
          images: ghcr.io/${{ github.repository }}
          tags: |
            type=semver,pattern={{version}}
            type=semver,pattern={{major}}.{{minor}}
      - uses: docker/build-push-action@v6
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          provenance: true
          tags: ${{ steps.names.outputs.tags }}
          labels: ${{ steps.names.outputs.labels }}
