/** TypeScript that a machine cannot run is found on this computer. */

import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { findUnrunnable } from '../../../src/project/typescript-needs.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'

const EXPORTS = {
  '.': { types: './index.ts', import: './index.ts' },
  './*': './*.ts',
  './built': { types: './index.ts', default: './built.js' },
}

/** The program imports a.ts, which has `code`, beside the linked package `limits`. */
function check(t: object, code: string, runtime: object = { node: '24.0.0' }, env = {}) {
  const { project } = createProject(
    t,
    { env },
    {
      'sensor.js': "import './a.ts'",
      'a.ts': code,
      'node_modules/.keep': '',
      '../limits/package.json': JSON.stringify({ exports: EXPORTS }),
      '../limits/index.ts': '',
      '../limits/built.js': '',
    },
  )
  symlinkSync(
    join(project.root, '../limits'),
    join(project.root, 'node_modules/limits'),
    'junction',
  )
  return findUnrunnable(project, new Map([['pi', runtime]]))
}

t.test('TypeScript is refused only for a Node.js that is known to be too old', async (t) => {
  for (const old of [{ node: '20.19.0' }, { node: '22.17.1' }, { node: '23.5.0' }])
    t.match(check(t, '', old), /^pi cannot run sensor. a.ts is TypeScript/)
  for (const other of [{ node: '22.18.0' }, { node: '24.0.0' }, {}])
    t.equal(check(t, '', other), undefined)
})

t.test('no Node.js runs TypeScript in a package, or syntax that needs a compiler', async (t) => {
  for (const code of [
    "import {\n  max, // it's 1\n} from 'limits'",
    "export * from 'limits/index'",
    "const { max } = require('limits/index')",
  ])
    t.match(check(t, code), 'index.ts of the package limits')
  for (const code of ['export enum A { b }', 'class A {\n  constructor(private b: 1) {}\n}'])
    t.match(check(t, code), 'an enum or a parameter property')
})

t.test('types, comments, compiled exports and loaders are no obstacle', async (t) => {
  for (const code of [
    "import type { Max } from 'limits'",
    "/*\nimport 'limits'\n*/ const schema = `\nenum A { b }`",
    "import 'limits/built'\nimport './sensor.js'",
    "if (isLaptop) await import('limits')",
    "import 'tsx'\nawait import('limits')",
  ])
    t.equal(check(t, code), undefined, code)
  t.equal(check(t, "import 'limits'", {}, { NODE_OPTIONS: '--import tsx' }), undefined)
})
