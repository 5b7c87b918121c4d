# The lint and all but the long tests, on the supported versions of Node.js.
name: ci
on:
  push: { branches: [main] }
  pull_request:
permissions: { contents: read }
jobs:
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        node: ['20.19', '22', '24', '26', latest]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: '${{ matrix.node }}', cache: npm }
      - run: npm ci
      - run: npm test
      - run: npm run lint
        if: ${{ !cancelled() }}
  extended:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        node: ['20.19', '24', '26']
        shard: [1/4, 2/4, 3/4, 4/4]
    steps:
      - uses: actions/checkout@v7
        # Tests build earlier releases from the history.
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: '${{ matrix.node }}', cache: npm }
      - run: npm ci
      - run: sudo env "PATH=$PATH" npm run test:setup
      # Some system tests need root. sudo drops CI, which turns a skipped test into a failure.
      - run: sudo env "PATH=$PATH" CI=true npm run test:extended -- --shard="$SHARD"
        env: { SHARD: '${{ matrix.shard }}' }
