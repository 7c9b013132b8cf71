version: 2

updates:
  # The inlined packages are development dependencies, so those need updates too.
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      compatible:
        update-types: [minor, patch]
    ignore:
      # These stay while Lyre supports Node.js 20.
      - dependency-name: commander
        update-types: ['version-update:semver-major']
      - dependency-name: rollup
        update-types: ['version-update:semver-major']
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
      # tap needs the API of TypeScript 6.
      - dependency-name: typescript
        update-types: ['version-update:semver-major']

  # Nothing from these folders is shipped.
  - package-ecosystem: npm
    directories: [/test/browser/vite, /test/clients, /test/interop, /test/network/pm2, /test/package, /tools/bench/rivals, /tools/site]
    schedule:
      interval: monthly
    groups:
      tools:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']
