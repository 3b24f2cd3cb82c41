# The two commands of the README, on the oldest and the newest Node.js. The whole check is "npm run gate".
name: README commands

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  readme:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19", latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
      - name: npm ci && npm start
        run: npm ci && bash .ci/first-start
      - run: npm ci && npm test
