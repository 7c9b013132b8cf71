/** The functions that a sweep lists because they never ran. */

import { spawnSync } from 'node:child_process'
import { basename, dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import ts from 'typescript'
import { wholeList } from '../../support/list-patterns.ts'
import { writeProject } from '../../support/program-files.ts'

const SIM = new URL('../../../dist/sim/index.mjs', import.meta.url)
const LYRE = fileURLToPath(new URL('../src/cli/main.js', SIM))
const SMALL = {
  'main.mjs': 'function used() {}\nfunction unused() { return () => {} }\nsetInterval(used, 5_000)',
}

/** Writes a scenario that runs each file whose name begins with `main`. */
function writeScenario(t, files, { head = '', more = '', faults = 'none' } = {}): string {
  const mains = Object.keys(files).filter((name) => name.startsWith('main'))
  const text = `import { scenario } from '${SIM}'; ${head}
    export default scenario(({ program, project, always, now }) => {
      for (const [at, name] of ${JSON.stringify(mains)}.entries())
        program('p' + at, new URL(name, import.meta.url), { node: false })
      always('nothing', () => true); ${more}
    }, { faults: '${faults}', stormMs: 30_000, calmMs: 10_000 })`
  return writeProject(t, { 'scenario.mjs': text, ...files })
}

function sweep(file: string, ...flags: string[]): string {
  const args = [LYRE, 'sim', file, '--seeds', '1..2', '--jobs', '1', ...flags]
  const options = { cwd: dirname(file), env: { PATH: process.env.PATH }, encoding: 'utf8' } as const
  const { stdout, stderr } = spawnSync(process.execPath, args, options)
  return stderr + stdout
}

function summaryOf(file: string, ...flags: string[]) {
  return JSON.parse(
    sweep(file, '--json', ...flags)
      .trim()
      .split('\n')
      .at(-1),
  )
}

function placesOf({ neverRan }): string[] {
  return neverRan.map(({ file, line, name }) => `${basename(file)}:${line} ${name}`.trim())
}

t.test('the report names the outermost functions, and check() gives all', async (t) => {
  const file = writeScenario(t, SMALL)
  t.match(sweep(file), /^PASSED .* 2 passed\n.*\n {2}never called: main.mjs:2 \(unused\)\n/m)

  const { check } = await import(SIM.href)
  const written = t.capture(process.stderr, 'write')
  const result = await check(file, { seeds: 1 })
  t.same(placesOf(result), ['main.mjs:2 unused', 'main.mjs:2'])
  t.match(result.neverRan, wholeList([{ isOutermost: true }, { isOutermost: false }]))
  t.same(result.warnings, [])
  t.match(written.args().join(), /never called: .*main.mjs:2/)
})

t.test('each form of function counts as run, and generated code is not listed', async (t) => {
  const source = `import * as os from 'node:os'
    export { dry } from 'dry'
    export enum Unused { One }
    export class Pump {
      start = async () => await this.#prime()
      stop = () => os.EOL
      constructor() { this.rate = this.rate }
      static async create() { try { await new Pump().start() } catch {} }
      get rate() { return 'größe 💧' }
      set rate(_) { [...this] }
      *[Symbol.iterator]() { ({ add: (a) => (b) => a + b, run() { this.add(1)(2) } }).run() }
      #prime() {}
      async drain() { const { a, ...rest } = await os; return rest }
    }
    setInterval(Pump.create, 5_000)`
  const compile = (fileName: string, inlineSourceMap: boolean): string => {
    const compilerOptions = { module: 'commonjs', target: 'es2016', inlineSourceMap }
    return ts.transpileModule(source, { fileName, compilerOptions }).outputText
  }
  const file = writeScenario(t, {
    'main.ts': source,
    'main-paths.ts': `${source}; console.log(import.meta.url)`,
    'main-mapped.cjs': compile('mapped.ts', true),
    'main-plain.cjs': compile('plain.ts', false),
    'node_modules/dry/index.js': 'exports.dry = () => {}',
  })

  const places = placesOf(summaryOf(file)).map((place) => place.replace(/cjs:\d+/, 'cjs'))
  const inSource = (name: string): string[] => [`${name}:6 stop`, `${name}:13 drain`]
  t.same(places, [
    ...inSource('main-paths.ts'),
    'main-plain.cjs stop',
    'main-plain.cjs drain',
    ...inSource('main.ts'),
    ...inSource('mapped.ts'),
  ])
})

t.test('a function has run if any program has called it, in any seed and thread', async (t) => {
  const file = writeScenario(t, {
    'main.mjs':
      "import { a, b } from './shared.mjs'; setInterval(Math.random() < 0.5 ? a : b, 5_000)",
    'main-late.mjs': "setInterval((await import('./shared.mjs')).c, 5_000)",
    'shared.mjs': [...'abcd'].map((name) => `export function ${name}() {}`).join('\n'),
  })
  for (const jobs of ['1', '2'])
    t.same(placesOf(summaryOf(file, '--seeds', '1..6', '--jobs', jobs)), ['shared.mjs:4 d'])
})

t.test('neither a mock nor the file that it replaces is listed', async (t) => {
  const project = {
    name: 'site',
    programs: { door: { run: 'door.mjs' } },
    machines: { pi: { programs: ['door'] } },
    mocks: { './lock.mjs': 'mock.mjs' },
  }
  const files = {
    'lyre.jsonc': JSON.stringify(project),
    'door.mjs': `import { startLyre } from 'lyre'; import { open } from './lock.mjs'
      void (await startLyre()).on('shout', () => open())`,
    'lock.mjs': 'export function open() {}',
    'mock.mjs': 'export function open() {}',
  }
  t.same(placesOf(summaryOf(writeScenario(t, files, { more: 'project()' }))), ['door.mjs:2'])
})

t.test('a function that runs only while a failure shrinks is listed', async (t) => {
  const files = { 'door.mjs': 'setInterval(function survive() {}, 39_000)' }
  const more = `const door = program('door', new URL('door.mjs', import.meta.url), { node: false })
    always('no restart', () => door.copies[0].restarts < 1)`
  const summary = summaryOf(writeScenario(t, files, { more, faults: 'crash' }))
  t.same([summary.failed, placesOf(summary)], [[1, 2], ['door.mjs:1 survive']])
})

t.test('a tool that has turned coverage on keeps its counts', async (t) => {
  const head = `import { Session } from 'node:inspector'
    import { runInThisContext } from 'node:vm'
    const session = new Session()
    session.connect()
    session.post('Profiler.enable')
    session.post('Profiler.startPreciseCoverage', { callCount: true })
    runInThisContext('function thrice() {}; thrice(); thrice(); thrice()', 'tool')
    function countCalls() {
      let scripts
      session.post('Profiler.takePreciseCoverage', (_, { result }) => { scripts = result })
      return scripts.find(({ url }) => url === 'tool')?.functions[1].ranges[0].count
    }
    let runCount = 0`
  // The second run looks, because the simulator reads the counters after the first.
  const more = `let run
    always('the count stays', () => now() === 0 || run > 0 || (run = ++runCount) !== 2 || countCalls() === 3)`
  const summary = summaryOf(writeScenario(t, SMALL, { head, more }))
  t.same([summary.verdict, placesOf(summary)], ['passed', ['main.mjs:2 unused', 'main.mjs:2']])
})

t.test('without an inspector, the report says that the list is left out', async (t) => {
  const head = `import { Session } from 'node:inspector'
    Session.prototype.connect = () => { throw new Error('not available') }`
  const file = writeScenario(t, SMALL, { head })
  t.match(sweep(file), /^PASSED.*not listed, because node:inspector is not available/ms)
  t.equal(summaryOf(file).neverRan, undefined)
})

t.test('a function that has run is not listed after its memory is freed', async (t) => {
  const main = `function once() {}\nfunction unused() {}\nonce(); Object(unused)
    setInterval(() => new Array(500_000).fill(0), 1_000)`
  t.same(placesOf(summaryOf(writeScenario(t, { 'main.mjs': main }))), ['main.mjs:2 unused'])
})
