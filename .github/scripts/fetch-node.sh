#!/usr/bin/env bash
# Puts the official build of the Node.js that releases bundle in $RUNNER_TEMP/node-PLATFORM, for each argument.
set -euo pipefail
version=26.15.1
cd "$RUNNER_TEMP"

copy_from_image() {
  local image=node:$version-bookworm-slim architecture=linux/${1/x64/amd64} container
  docker pull --quiet --platform "$architecture" "$image"
  container=$(docker create --platform "$architecture" "$image")
  docker cp "$container:/usr/local" "node-linux-$1"
}

download() {
  for file in SHASUMS256.txt "$1"; do
    curl --fail --silent --show-error --retry 3 --remote-name \
      "${NODEJS_ORG_MIRROR:-https://nodejs.org/dist}/v$version/$file"
  done
  awk -v file="$1" '$2 == file' SHASUMS256.txt | sha256sum --check --strict
}

for platform; do
  name=node-v$version-$platform
  case $platform in
    linux-*)
      copy_from_image "${platform#linux-}"
      continue
      ;;
    win-*)
      download "$name.zip"
      unzip -q "$name.zip"
      ;;
    *)
      download "$name.tar.gz"
      tar -xzf "$name.tar.gz"
      ;;
  esac
  mv "$name" "node-$platform"
done
