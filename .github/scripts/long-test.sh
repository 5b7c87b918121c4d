#!/usr/bin/env bash
# Runs every test. A skipped test is a failure, so this first provides all optional programs.
set -euo pipefail

sudo apt-get update -qq
sudo apt-get install -y -qq debian-archive-keyring
# GitHub's runners have conda, but the tests fetch programs with micromamba.
conda create --yes --quiet --prefix "$RUNNER_TEMP/conda" --override-channels --channel conda-forge consul micromamba
sudo ln -s "$RUNNER_TEMP/conda/bin/micromamba" /usr/local/bin/micromamba
sudo env "PATH=$PATH" npm run test:setup -- --long

etcd=$(docker create gcr.io/etcd-development/etcd:v3.5.21)
docker cp "$etcd:/usr/local/bin/etcd" "$RUNNER_TEMP/etcd"
.github/scripts/fetch-node.sh linux-arm64

sudo env "PATH=$PATH" CI=true \
  CONSUL_BINARY="$RUNNER_TEMP/conda/bin/consul" \
  DOCKER_HOST=unix:///var/run/docker.sock \
  OTHER_ETCD="$RUNNER_TEMP/etcd" \
  MUSTER_NODE="$RUNNER_TEMP/node-linux-arm64" \
  npm run test:long
