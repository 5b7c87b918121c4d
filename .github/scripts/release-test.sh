#!/usr/bin/env bash
# Installs and runs the packages that release-build.sh has built.
set -euo pipefail
tests=(test/system/packaging/{debian,debian-arm64,image}.long.test.ts)

sudo env "PATH=$PATH" npm run test:setup -- "${tests[@]}"
sudo env "PATH=$PATH" CI=true MUSTER_PACKAGES=release npm test -- "${tests[@]}"
