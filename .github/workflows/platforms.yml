# The unit tests and the smoke test on Windows and macOS.
name: platforms
on:
  push: { branches: [main] }
  pull_request:
permissions: { contents: read }
jobs:
  test:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
        node: ['20.19', 'lts/*']
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: '${{ matrix.node }}', cache: npm }
      - run: npm ci
      # Not through npm, whose wrapper for PowerShell can drop the arguments.
      - run: node tools/test.mjs test/system/platform/smoke.test.ts
      - run: npm run test:unit
        if: ${{ !cancelled() }}
