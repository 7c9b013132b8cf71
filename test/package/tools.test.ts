/**
 * Test frameworks and bundlers load the package, mostly with their default settings. One folder
 * has a CommonJS project, another an ESM project.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { freePort } from '../support/nodes.ts'
import {
  createProject,
  runProgram,
  SPOKEN,
  succeed,
  TIMEOUT_MS,
  temporaryFolder,
  tool,
} from './project.ts'

const BUNDLE = fileURLToPath(new URL('bundle.mjs', import.meta.url))
const MAIN = 'node_modules/lyre/dist/src/cli/main.js'
const CONVERSATION = readFileSync(new URL('conversation.cjs', import.meta.url), 'utf8')
const [port, otherPort] = [await freePort(), await freePort()]

const TALKS = `test('two nodes talk', async () => {
    expect(await converse(lyre, ${port})).toBe('${SPOKEN}')
  }, ${TIMEOUT_MS})`
/** Two loaded copies of Lyre would have different classes. */
const IS_ONE = `test('import and require() give one Lyre', () => {
    const require = createRequire(import.meta.url)
    for (const [name, imported] of Object.entries({ lyre, 'lyre/protocol': protocol, 'lyre/sim': sim })) {
      const required = require(name)
      expect(Object.keys(imported).length).toBeGreaterThan(0)
      for (const key of Object.keys(imported)) expect(imported[key]).toBe(required[key])
    }
  })`
const IMPORTS = `import { createRequire } from 'node:module'
  import * as lyre from 'lyre'
  import * as protocol from 'lyre/protocol'
  import * as sim from 'lyre/sim'
  import { converse } from '../conversation.cjs'`

t.setTimeout(TIMEOUT_MS)
const commonjs = await createProject(t, 'commonjs', {
  'conversation.cjs': CONVERSATION,
  'defaults/lyre.test.js': `const { converse } = require('../conversation.cjs')
    const lyre = require('lyre')
    ${TALKS}
    test('the other entries load', () => {
      expect(typeof require('lyre/protocol').encodeBeacon).toBe('function')
      expect(typeof require('lyre/sim').Simulation).toBe('function')
    })`,
  'typed/lyre.test.ts': `import { createLyre, text, UsageError, type Lyre } from 'lyre'
    import { Simulation } from 'lyre/sim'
    declare const test: (name: string, act: () => Promise<void>) => void, expect: Function
    declare const require: (path: string) => { converse(lyre: object, port: number): Promise<string> }
    test('two nodes talk', async () => {
      const { converse } = require('../conversation.cjs')
      expect(await converse({ createLyre, text, UsageError }, ${port})).toBe('${SPOKEN}')
      const simulated: Lyre = new Simulation({ seed: 1 }).createLyre()
      expect(simulated.uuid).toHaveLength(32)
    })`,
  'require.cjs': `require('./conversation.cjs').tell(require('lyre'))`,
})
const module = await createProject(t, 'module', {
  'conversation.cjs': CONVERSATION,
  'defaults/lyre.test.js': [IMPORTS, TALKS, IS_ONE].join('\n'),
  'import.mjs': `import * as lyre from 'lyre'
    import { tell } from './conversation.cjs'
    await tell(lyre)`,
})

/** Runs a tool in a project, which has to succeed. */
async function passes(t: Test, folder: string, args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(folder, process.execPath, args)
  t.equal(code, 0, 'it ends with 0') || t.comment(stdout, stderr)
}

t.test('Jest loads Lyre with its default settings', async (t) => {
  await passes(t, commonjs, [tool('jest/bin/jest.js'), 'defaults'])
})

t.test('Jest loads Lyre for tests in TypeScript', async (t) => {
  const tsconfig = { module: 'commonjs', moduleResolution: 'bundler', types: [], strict: true }
  const transform = { '\\.ts$': [tool('ts-jest/dist/index.js'), { tsconfig }] }
  await passes(t, commonjs, [
    tool('jest/bin/jest.js'),
    'typed',
    `--transform=${JSON.stringify(transform)}`,
  ])
})

t.test('Jest loads Lyre for tests that are ES modules', async (t) => {
  await passes(t, module, ['--experimental-vm-modules', tool('jest/bin/jest.js')])
})

t.test('Vitest loads Lyre', async (t) => {
  await passes(t, module, [tool('vitest/vitest.mjs'), 'run', '--globals'])
})

t.test('a bundler makes a program one independent file', async (t) => {
  const folder = temporaryFolder(t)
  // The package for multicast DNS requires built-in modules, which fails in an ES module of esbuild without extra settings.
  const withoutMdns = SPOKEN.replace('"mdns":true', '"mdns":false')
  for (const [bundler, project, source, target, spoken] of [
    ['esbuild', commonjs, 'require.cjs', 'esbuild.cjs', SPOKEN],
    ['esbuild', module, 'import.mjs', 'esbuild.mjs', withoutMdns],
    ['esbuild with require', module, 'import.mjs', 'require.mjs', SPOKEN],
    ['rollup', module, 'import.mjs', 'rollup.mjs', SPOKEN],
    ['webpack', commonjs, 'require.cjs', 'webpack.cjs', SPOKEN],
    ['webpack', module, 'import.mjs', 'import.cjs', SPOKEN],
  ] as const) {
    const file = join(folder, target)
    await succeed(project, process.execPath, [BUNDLE, bundler, join(project, source), file])
    t.same(
      await runProgram(folder, process.execPath, [file, String(otherPort)]),
      { code: 0, stdout: `${spoken}\n`, stderr: '' },
      `${bundler} makes ${target}`,
    )
  }
  const sealed = [join(folder, 'esbuild.mjs'), String(otherPort), 'sealed']
  t.match(
    await runProgram(folder, process.execPath, sealed),
    { code: 0, stdout: withoutMdns },
    'sealed',
  )
})

t.test('a bundler makes the command one file, which can start processes', async (t) => {
  const folder = temporaryFolder(t)
  for (const bundler of ['esbuild', 'rollup', 'webpack']) {
    const file = join(folder, `${bundler}.cjs`)
    await succeed(commonjs, process.execPath, [BUNDLE, bundler, join(commonjs, MAIN), file])
    const run = (...args: string[]) => runProgram(folder, process.execPath, [file, ...args])
    t.match(await run('--version'), { code: 0, stdout: /^\d+\.\d+\.\d+\n$/, stderr: '' }, bundler)
    const simulated = await run('sim', '--seed', '1', '--nodes', '2', '--minutes', '1')
    t.match(simulated, { code: 0, stdout: /PASSED/ }, `${bundler}: a simulation`)
  }
})
