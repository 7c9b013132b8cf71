name: simulate
on: [push, pull_request]
jobs:
  simulate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 22
      - run: npm ci
      - run: npx --no -- lyre sim test/heating.scenario.ts --seeds 1..500 --budget 5m --strict --fail-on-errors --junit report.xml
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          path: |
            report.xml
            repro-*.json
