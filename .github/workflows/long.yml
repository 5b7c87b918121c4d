# Runs every test, including the long ones.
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
      - run: .github/scripts/long-test.sh
      - if: failure()
        run: sudo chmod -R a+rX test-logs || true
      - if: failure()
        uses: actions/upload-artifact@v6
        with: { name: test-logs, path: test-logs }
