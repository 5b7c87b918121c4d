#!/usr/bin/env bash
# Installs and runs the packages that release-build.sh has built.
set -euo pipefail
tests=(test/system/packaging/{debian,debian-arm64,image}.long.test.ts)

sudo env "PATH=$PATH" npm run test:setup -- "${tests[@]}"
# The upgrade tests package earlier releases, which reject Node.js 25 and later.
sudo env "PATH=$PATH" CI=true MUSTER_PACKAGES=release MUSTER_NODE="$RUNNER_TEMP/node-linux-x64" \
  npm test -- "${tests[@]}"
