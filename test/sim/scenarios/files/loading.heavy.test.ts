/** How the file of a program and its modules are loaded. */

import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { fault } from '../../../support/scenarios.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'
const schedule = [fault('kill', 2_000, 500)]

t.test('each start has fresh modules, packages and globals', async (t) => {
  const files = {
    'main.mjs': `import { count } from './count.ts'; import ids from 'ids'
      globalThis.startCount = (globalThis.startCount ?? 0) + 1
      console.log(count(), count(), ids.next(), startCount); ${IDLE}`,
    'count.ts':
      'enum Step { One = 1 }; let sum: number = 0; export const count = () => (sum += Step.One)',
    'node_modules/ids/index.js': 'let id = 0; exports.next = () => ++id',
  }
  t.same(await printedBy(t, files, { schedule }), ['1 2 1 1', '1 2 1 1'])
})

t.test('a file knows its place in the project, and that it is the main one', async (t) => {
  const files = {
    'src/main.cjs': `console.log(__filename, require.main === module, process.argv[1], process.cwd())
      console.log(require('path').resolve('a')); require('./part.cjs'); import('../lib/b c.mjs'); ${IDLE}`,
    'src/part.cjs': 'console.log(__dirname, require.main === module)',
    'lib/b c.mjs': `import { fileURLToPath } from 'url'; import { createRequire } from 'module'
      const require = createRequire(import.meta.url)
      const __dirname = fileURLToPath(new URL('.', import.meta.url))
      console.log(import.meta.url, __dirname, require('./data.json').answer)`,
    'lib/data.json': '{ "answer": 42 }',
  }
  t.same(await printedBy(t, files), [
    '/src/main.cjs true /src/main.cjs /',
    '/a',
    '/src false',
    'file:///lib/b%20c.mjs /lib/ 42',
  ])
})

t.test('checks see the exports, also while the top level still waits', async (t) => {
  for (const files of [
    {
      'main.mjs':
        'export let ticks = 0; for (;; ticks++) await new Promise((done) => setTimeout(done, 1_000))',
    },
    { 'main.cjs': 'exports.ticks = 0; setInterval(() => exports.ticks++, 1_000)' },
  ]) {
    const more = ({ always }, ada) =>
      always('few', () => ada.running.every(({ exports }) => exports.ticks < 3))
    const { failure } = await playFile(pathToFileURL(writeProject(t, files)), { more })
    t.match(failure, { check: 'few', at: 3_000 })
  }
})

t.test('a pause does not show checks a file that is still loading', async (t) => {
  const main = `export let isReady = false; ${IDLE}
    for (const _ of [1, 2]) await new Promise((done) => setTimeout(done, 100))
    isReady = true`
  const more = ({ always }, ada) =>
    always('ready', () => ada.running.every(({ exports }) => exports.isReady))
  const { verdict } = await playFile(writeProject(t, main), {
    more,
    schedule: [fault('pause', 50, 3_000)],
  })
  t.equal(verdict, 'passed')
})

t.test('an error names the line of the source', async (t) => {
  const file = writeProject(t, {
    'main.ts': "import { check } from './check.js'\nsetTimeout(() => check(1), 10)",
    'check.ts':
      "type Count = number\nexport function check(count: Count) {\n  throw new Error('wrong')\n}",
  })
  const { failure } = await playFile(file)
  t.equal(failure.text, 'ada threw Error: wrong')
  t.match(failure.stack, `${join(dirname(file), 'check.ts')}:3:9`)
  t.match(failure.stack, `${file}:2:`)
})

t.test(
  'modules replaces files, packages and modules of Node.js, however they are loaded',
  async (t) => {
    const files = {
      'main.mjs': `import read, { unit } from './probe.mjs'; import { Gpio } from 'onoff'
      import { exec } from 'child_process'; import './old.cjs'
      const part = await import(\`./parts/\${process.argv[2]}.mjs\`)
      class Led extends Gpio { on() { return this.pin } }
      console.log(read(), unit, new Gpio(4).read(), new Led(5).on(), exec(), part.name); ${IDLE}`,
      'old.cjs': "console.log(require('./blink.cjs')(), require('node:child_process').exec())",
      ...{ 'probe.mjs': 'no JavaScript', 'blink.cjs': '', 'parts/a.mjs': '' },
    }

    class Gpio {
      #level = 1
      constructor(pin) {
        this.pin = pin
      }
      read() {
        return this.#level
      }
    }

    const modules = {
      './probe.mjs': { default: () => 20, unit: '%' },
      './blink.cjs': () => () => 'blinks',
      './parts/a.mjs': ({ name }) => ({ name }),
      'node:child_process': { exec: () => 'ran' },
      onoff: { Gpio },
    }

    t.same(await printedBy(t, files, { modules, args: ['a'] }), ['blinks ran', '20 % 1 5 ran ada'])
  },
)

t.test('a replacement calls the callbacks of a process only while that runs', async (t) => {
  const listeners = []
  const main = `import { watch } from 'button'; watch(() => console.log(Math.round(process.uptime()))); ${IDLE}`
  const printed = await printedBy(t, main, {
    modules: { button: { watch: (listener) => listeners.push(listener) } },
    schedule: [fault('kill', 500, 500), fault('pause', 1_500, 2_500)],
    more: () => setTimeout(() => listeners.map((listener) => listener()), 2_000),
  })
  t.same([listeners.length, printed], [2, ['3']])
})

t.test('a missing package is an error that the program can catch', async (t) => {
  const main = `try { require('absent') } catch ({ code }) { console.log(code) }; ${IDLE}`
  t.same(await printedBy(t, { 'main.cjs': main }), ['MODULE_NOT_FOUND'])
})

t.test('a wrong file or option is refused, and says what is wrong', async (t) => {
  const file = writeProject(t, { 'main.mjs': IDLE, 'wrong.mjs': '\nlet let' })
  for (const [given, options, message] of [
    ['./main.mjs', {}, /needs a name and a function or a file/],
    [`${file}x`, {}, /there is no file .*main\.mjsx/],
    [join(dirname(file), 'wrong.mjs'), {}, /cannot be loaded: .* at .*wrong\.mjs:2:5$/],
    [file, { modules: { './hardwar.mjs': {} } }, /replaces \.\/hardwar\.mjs, but there is no such/],
    [file, { modules: { onoff: 1 } }, /modules has to be like .* not { onoff: 1 }/],
    [file, { args: 'pump' }, /args has to be like .* not 'pump'/],
    [file, { env: () => ({ PORT: 80 }) }, /env has to be like .* not { PORT: 80 }/],
    [file, { files: { 'a.json': {} } }, /files has to be like/],
    [() => {}, { env: {} }, /env/],
  ]) {
    await t.rejects(playFile(given, options), { name: 'UsageError', message })
  }
})

t.test(
  'a stack has the column of the source, also behind code that the simulator adds',
  async (t) => {
    const code =
      'const fail = async () => [await 1, new Error().stack, 2, 3]; setTimeout(console.log, 1, ...await fail())'
    t.match((await printedBy(t, code)).join(), `main.mjs:1:${code.indexOf('new') + 1})`)
  },
)

t.test('text that looks like code stays as it is', async (t) => {
  const text = '\n// main.mjs\ntry {\n  await Function("return this")();\n} catch (error) {\n}'
  const code = `setTimeout(console.log, 1, JSON.stringify(\`${text}\`))`
  t.same(await printedBy(t, code), [JSON.stringify(text)])
})
