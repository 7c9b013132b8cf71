/** `lyre init` names the files that tsc writes. */

import { posix } from 'node:path'
import t from 'tap'
import { surveyProject } from '../../../src/project/survey.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'

const CONFIG_DIR = ['$', '{configDir}'].join('')
const config = (options, more = {}) =>
  JSON.stringify({ compilerOptions: { outDir: 'dist', ...options }, ...more })

for (const [kind, files, built, build = 'tsc'] of [
  ['composite', { 'tsconfig.json': config({ composite: true }) }, 'dist/src/main.js'],
  [
    'TypeScript 6',
    { 'tsconfig.json': config(), 'node_modules/typescript/package.json': '{"version":"6.0.3"}' },
    'dist/src/main.js',
  ],
  [
    'configDir in the configuration of a package',
    {
      'tsconfig.json': '{ "extends": "@ada/config/node" }',
      'node_modules/@ada/config/node.json': config({
        rootDir: CONFIG_DIR,
        outDir: `${CONFIG_DIR}/lib`,
      }),
    },
    'lib/src/main.js',
  ],
  ['compiled tests', { 'tsconfig.json': config(), 'test/a.test.ts': '' }, 'dist/src/main.js'],
  [
    'tools outside include',
    { 'tsconfig.json': config({}, { include: ['src/**/*'] }), 'tools/a.ts': 'startLyre()' },
    'dist/main.js',
  ],
  [
    'excluded tests',
    { 'tsconfig.json': config({}, { exclude: ['**/*.test.ts'] }), 'test/a.test.ts': '' },
    'dist/main.js',
  ],
  [
    'an import from outside include',
    {
      'tsconfig.json': config({}, { include: ['src'] }),
      'src/main.ts': "import '../shared/node.js'",
      'shared/node.ts': 'startLyre()',
    },
    'dist/src/main.js',
  ],
  ['folders in flags', { 'tsconfig.json': config() }, 'lib/main.js', 'tsc --outDir ./lib'],
]) {
  t.test(`with ${kind}, the program is ${built}`, async (t) => {
    const { project } = createProject(t, {}, { 'src/main.ts': 'startLyre()', ...files })
    const { app, programs } = surveyProject(project.root, build)
    t.same(
      programs.map((file) => posix.join(app, file)),
      [built],
    )
  })
}
