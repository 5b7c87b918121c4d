# Runs every test, including the long ones. A skipped test is a failure, so this provides all optional programs.
name: long
on:
  schedule: [{ cron: '17 3 * * 1' }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  long:
    # Pinned because OTHER_ETCD must be one minor version from this release's etcd 3.4.
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        # The rolling upgrades build earlier releases from the history.
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 'lts/*', cache: npm }
      - run: npm ci
      - run: sudo apt-get install -y -qq debian-archive-keyring
      - name: Install Consul, and micromamba, with which tests fetch more programs
        run: |
          conda create --yes --quiet --prefix "$RUNNER_TEMP/conda" --override-channels --channel conda-forge \
            consul micromamba
          sudo ln -s "$RUNNER_TEMP/conda/bin/micromamba" /usr/local/bin/micromamba
      - run: sudo env "PATH=$PATH" npm run test:setup -- --long
      - name: Copy a second version of etcd out of the etcd project's image
        run: docker cp "$(docker create gcr.io/etcd-development/etcd:v3.5.21):/usr/local/bin/etcd" "$RUNNER_TEMP/etcd"
      - name: Copy the same Node.js for arm64 out of the Node.js project's image
        run: |
          container=$(docker create --platform linux/arm64 "node:$(node -p process.versions.node)-bookworm-slim")
          docker cp "$container:/usr/local" "$RUNNER_TEMP/node-arm64"
      - run: |
          sudo env "PATH=$PATH" CI=true \
            CONSUL_BINARY="$RUNNER_TEMP/conda/bin/consul" \
            DOCKER_HOST=unix:///var/run/docker.sock \
            OTHER_ETCD="$RUNNER_TEMP/etcd" \
            MUSTER_NODE="$RUNNER_TEMP/node-arm64" \
            npm run test:long
