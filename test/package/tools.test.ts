/**
 * Test frameworks and bundlers load the package, mostly with their default settings. One folder
 * has a CommonJS project, another an ESM project.
 */

import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { freePort } from '../support/nodes.ts'
import {
  createProject,
  ROOT,
  runProgram,
  SPOKEN,
  succeed,
  TIMEOUT_MS,
  temporaryFolder,
  tool,
  write,
} from './project.ts'

const BUNDLE = fileURLToPath(new URL('bundle.mjs', import.meta.url))
const MAIN = 'node_modules/lyre/dist/src/cli/main.js'
const CONVERSATION = readFileSync(new URL('conversation.cjs', import.meta.url), 'utf8')
const port = await freePort()
const otherPort = await freePort()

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

/** A short scenario in TypeScript, with an enum, which Node.js does not run by itself. */
const SCENARIO = `import { scenario } from 'lyre/sim'
  enum Count { Nodes = 2 }
  export default scenario(({ program, eventually }) => {
    const nodes = program('node', ({ lyre }) => lyre, { count: Count.Nodes })
    eventually('they meet', (): boolean => nodes.running.every((lyre) => lyre.peers().length === 1))
  }, { faults: 'none', stormMs: 0, calmMs: 3_000 })`
const CHECKS = (file: string) => `test('check() plays a scenario', async () => {
    expect((await check(${file}, { seeds: 1 })).ran).toBe(1)
  }, ${TIMEOUT_MS})`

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
  'defaults/check.test.js': `const { check } = require('lyre/sim')
    ${CHECKS("require.resolve('../meet.cjs')")}`,
  'meet.cjs': `module.exports = require('lyre/sim').scenario(({ program, always }) => {
      program('node', () => {})
      always('true', () => true)
    }, { stormMs: 0, calmMs: 0 })`,
  'meet.ts': SCENARIO,
  'require.cjs': `require('./conversation.cjs').tell(require('lyre'))`,
})
const module = await createProject(t, 'module', {
  'conversation.cjs': CONVERSATION,
  'defaults/lyre.test.js': [IMPORTS, TALKS, IS_ONE].join('\n'),
  'meet.ts': SCENARIO,
  'import.mjs': `import * as lyre from 'lyre'
    import { tell } from './conversation.cjs'
    await tell(lyre)`,
})

/** Lets a project have a package that is installed elsewhere. */
function link(project: string, name: string, folder: string): void {
  symlinkSync(folder, join(project, 'node_modules', name), 'junction')
}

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

t.test('Vitest loads Lyre, and compiles a scenario', async (t) => {
  link(module, 'vitest', tool('vitest'))
  write(module, {
    'check.test.js': `import { check } from 'lyre/sim'
      ${CHECKS("new URL('meet.ts', import.meta.url)")}`,
  })
  await passes(t, module, [tool('vitest/vitest.mjs'), 'run', '--globals'])
})

t.test('another copy of the command plays a scenario in TypeScript, with tsx', async (t) => {
  link(commonjs, 'tsx', join(ROOT, 'node_modules/tsx'))
  await passes(t, commonjs, [join(module, MAIN), 'sim', 'meet.ts', '--seeds', '1..2'])
})

t.test('a bundler makes a program one independent file', async (t) => {
  const folder = temporaryFolder(t)
  // The package for multicast DNS requires built-in modules, which fails in an ES module of esbuild
  // without extra settings.
  const withoutMdns = SPOKEN.replace('"mdns":true', '"mdns":false')
  for (const [bundler, project, source, target, spoken] of [
    ['esbuild', commonjs, 'require.cjs', 'esbuild.cjs', SPOKEN],
    ['esbuild', module, 'import.mjs', 'esbuild.mjs', withoutMdns],
    ['esbuild with require', module, 'import.mjs', 'require.mjs', SPOKEN],
    ['esbuild with conditions', module, 'import.mjs', 'conditions.mjs', withoutMdns],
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
