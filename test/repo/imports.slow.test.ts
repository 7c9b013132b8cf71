/**
 * Each rule of .dependency-cruiser.mjs finds a planted import. A rule with a wrong pattern would
 * pass every tree.
 */

import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path/posix'
import t from 'tap'

/** A file, what it imports, and the rule that forbids this. */
const PLANTED = [
  ['src/node/a.ts', 'sim/world/b.ts', /^src\/ imports only what is left/],
  ['test/a.ts', 'tools/b.ts', /^test\/ imports only what is left/],
  ['protocol/zre/a.ts', 'protocol/peers/b.ts', /^protocol\/zre\/ imports only what is left/],
  [
    'protocol/services/a.ts',
    'protocol/files/b.ts',
    /^protocol\/services\/ imports only what is left/,
  ],
  [
    'src/node/transport/a.ts',
    'src/node/lyre.ts',
    /^src\/node\/transport\/ imports only what is left/,
  ],
  ['sim/checker/a.ts', 'sim/runs/b.ts', /^sim\/checker\/ imports only what is left/],
  ['web/client/a.ts', 'web/server/b.ts', /^web\/client\/ imports only what is left/],
  ['cli/shared/a.ts', 'cli/subcommands/b.ts', /^cli\/shared\/ imports only what is left/],
  ['src/index.ts', 'src/unplaced/b.ts', /^each folder of src\/ needs a place/],
  ['src/host/system/a.ts', 'src/base/b.ts', /^src\/host\/system\/ imports only src\/host/],
  ['src/json-lines/a.ts', 'src/node/b.ts', /^src\/json-lines\/ imports only protocol/],
  ['src/libraries/feeds/a.ts', 'src/node/b.ts', /^a library imports the node through kit/],
  ['src/libraries/mqtt/a.ts', 'src/libraries/services/b.ts', /^a library imports only the entry/],
  ['src/libraries/files/a.ts', 'src/host/system/b.ts', /may import src\/host\/system\/$/],
  ['src/libraries/scope.ts', 'src/libraries/services/index.ts', /^the kit imports no library/],
  ['sim/world/disk/a.ts', 'src/node/b.ts', /^sim\/world\/disk\/ imports only/],
  ['sim/world/wifi/a.ts', 'src/base/b.ts', /^sim\/world\/wifi\/ imports only/],
  ['cli/subcommands/a.ts', 'src/node/b.ts', /^cli\/ imports only src\/index/],
  ['cli/shared/c.ts', 'sim/index.ts', /^cli\/shared\/ imports only src\/index/],
  ['cli/terminal/a.ts', 'sim/index.ts', /^cli\/terminal\/ imports only src\/index/],
  ['test/protocol/a.ts', 'src/node/b.ts', /^test\/protocol\/ imports only/],
  ['sim/runs/a.ts', 'src/index.ts', /^sim\/ imports none of/],
  ['sim/scenarios/files/a.ts', 'src/index.ts', /^sim\/ imports none of/],
  [
    'sim/scenarios/files/lyre-entry-points.ts',
    'src/host/system/b.ts',
    /lyre-entry-points\.ts imports only/,
  ],
  ['web/page/a.ts', 'src/json-lines/b.ts', /web\/page\/ imports none of/],
  ['src/node/c.ts', 'protocol/index.ts', /may import protocol\/index/],
  ['src/node/d.ts', 'src/host/disk/b.ts', /may import src\/host\/disk\/$/],
  ['src/node/e.ts', 'node:fs', /^src\/node\/\*\.ts imports only its PACKAGES/],
  ['src/node/f.ts', 'commander', /^src\/node\/\*\.ts imports only its PACKAGES/],
  ['protocol/base/a.ts', 'node:fs', /^this folder has no PACKAGES/],
  ['protocol/base/c.ts', 'uuid', /^this folder has no PACKAGES/],
  ['src/node/g.ts', 'examples/b.ts', /^the source imports no example/],
  ['examples/a.ts', 'src/node/b.ts', /^an example imports 'lyre'/],
  ['src/base/c.ts', 'src/base/d.ts', /^imports form no circle/],
  ['src/node/h.ts', 'missing-package', /^the import leads nowhere/],
]

t.test('each kind of forbidden import is found, also if it imports only a type', async (t) => {
  const root = t.testdir({
    'tsconfig.json': '{}',
    node_modules: { commander: { 'index.js': '' }, uuid: { 'index.js': '' } },
  })
  const write = (path, text) => {
    mkdirSync(join(root, dirname(path)), { recursive: true })
    writeFileSync(join(root, path), text, { flag: 'a' })
  }

  for (const [from, to] of PLANTED) {
    const isFile = to.endsWith('.ts')
    if (isFile) write(to, '')
    write(from, `import type { A } from '${isFile ? `./${relative(dirname(from), to)}` : to}'\n`)
  }
  // The way back of the circle, which is reported once.
  write('src/base/d.ts', "import type { A } from './c.ts'\n")

  const command = resolve('node_modules/.bin/depcruise')
  const folders = new Set(PLANTED.map(([from]) => from.split('/')[0]))
  const flags = ['--config', resolve('.dependency-cruiser.mjs'), '--output-type', 'json']
  const { stdout } = spawnSync(command, [...flags, ...folders], { cwd: root, encoding: 'utf8' })
  const { violations } = JSON.parse(stdout).summary

  for (const [from, to, rule] of PLANTED) {
    const names = violations.filter((one) => one.from === from).map((one) => one.rule.name)
    t.ok(
      names.some((name) => rule.test(name)),
      `${from} may not import ${to}`,
      { names },
    )
  }
})
