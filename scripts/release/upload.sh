#!/usr/bin/env bash
# Uploads one artifact from release/. The workflow and the rehearsal both run this script, and no destination has a
# default. The flags are passed to the program that uploads.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../release"

usage() {
  echo "usage: scripts/release/upload.sh npm|python|go|java|image|chart DESTINATION [FLAG...]" >&2
  exit 64
}

[ -n "${2:-}" ] || usage
artifact=$1 destination=$2
shift 2
version=$(node -p 'require("./coordinates.json").version')
channel=$(<channel)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

case $artifact in
  npm) npm publish ./npm/*.tgz --access public --tag "$channel" --registry "$destination" "$@" ;;
  python)
    "${PYTHON:-python3}" -m venv "$work"
    "$work/bin/pip" install --quiet --no-compile twine==7.0.0
    "$work/bin/twine" check --strict python/*
    "$work/bin/twine" upload --non-interactive --repository-url "$destination" "$@" python/*
    ;;
  go)
    refspecs=$(git bundle unbundle "$PWD/go/modules.bundle" | tr ' ' :)
    # shellcheck disable=SC2086 # Each line is one argument.
    git push --atomic "$@" "$destination" $refspecs
    ;;
  java)
    # Central takes one archive, with a signature and two checksums for each file. GnuPG signs with its default key.
    cp -R java "$work"
    cd "$work/java"
    find . -name '*.jar' -o -name '*.pom' | while read -r file; do
      gpg --batch --pinentry-mode loopback --passphrase-fd 0 --armor --detach-sign "$file" <<<"${GPG_PASSPHRASE:-}"
      for hash in md5 sha1; do "${hash}sum" "$file" | cut -d ' ' -f 1 | tr -d '\n' >"$file.$hash"; done
    done
    jar --create --no-manifest --file ../bundle.zip .
    curl --silent --show-error --fail-with-body --max-time 600 --header @- --form bundle=@../bundle.zip "$@" \
      "$destination/api/v1/publisher/upload?name=holdfast-$version&publishingType=USER_MANAGED" \
      <<<"Authorization: Bearer $CENTRAL_TOKEN"
    ;;
  image)
    tags=("$version")
    [ "$channel" = next ] || tags+=("${version%.*}")
    [ "$channel" != latest ] || tags+=(latest)
    for tag in "${tags[@]}"; do skopeo copy --all "$@" dir:image "docker://$destination:$tag"; done
    ;;
  chart) helm push "$@" chart/*.tgz "$destination" ;;
  *) usage ;;
esac
