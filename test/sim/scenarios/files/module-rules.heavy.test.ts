/** The rules of Node.js for modules that a bundle would lose. */

import t from 'tap'
import { fault } from '../../../support/scenarios.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'
const TRY =
  'function attempt(act) { try { console.log(act()) } catch (error) { console.log(error.code ?? error.name) } }'
const schedule = [fault('kill', 2_000, 500)]

t.test('JSON comes from the disk, and from the project if the disk never had it', async (t) => {
  const project = {
    'main.mjs': `import config from './config.json' with { type: 'json' }; import './old.cjs'
      import table from './data/table.json' with { type: 'json' }
      const part = await import(\`./parts/\${config.part}.json\`, { with: { type: 'json' } })
      console.log(table.length, part.default); ${IDLE}`,
    'old.cjs': `${TRY}; attempt(() => require('./gone.json')); attempt(() => require('./saved.json'))
      attempt(() => require('./torn')); require('fs').writeFileSync('saved.json', '7')`,
    ...{ 'config.json': '{}', 'data/table.json': '[1, 2]', 'parts/a.json': '1' },
    ...{ 'gone.json': '1', 'torn.json': '1' },
  }
  const files = {
    ...{ 'config.json': '{ "part": "a" }', 'parts/a.json': '3' },
    ...{ 'gone.json': null, 'torn.json': '' },
  }
  t.same(await printedBy(t, project, { files, schedule }), [
    ...['MODULE_NOT_FOUND', 'MODULE_NOT_FOUND', 'SyntaxError', '2 3'],
    ...['MODULE_NOT_FOUND', '7', 'SyntaxError', '2 3'],
  ])
})

t.test('require.cache forgets JSON, and refuses to forget code', async (t) => {
  const main = `const read = () => console.log(require('./a.json')); read(); ${IDLE}
    require('fs').writeFileSync('a.json', '2'); read()
    delete require.cache[require.resolve('./a.json')]; read()`
  t.same(await printedBy(t, { 'main.cjs': main, 'a.json': '1' }), ['1', '1', '2'])
  const file = writeProject(t, {
    'main.cjs': "delete require.cache[require.resolve('./a.cjs')]",
    'a.cjs': '',
  })
  await t.rejects(playFile(file), { message: /deletes \/a\.cjs from require\.cache/ })
})

t.test('a file runs although its package.json says that it has no side effects', async (t) => {
  const files = {
    'app/main.js': `import './watchdog.js'; ${IDLE}`,
    'app/watchdog.js': "/* @__PURE__ */ console.log('watching')",
    'app/package.json': '{ "type": "module", "sideEffects": false }',
  }
  t.same(await printedBy(t, files), ['watching'])
})

t.test('a const, let or class throws if it is used before its declaration', async (t) => {
  const early = `${TRY}; for (const act of [() => old, () => limit, () => new Pump()]) attempt(act)
    await 0; var old = 1; export const limit = 2; export class Pump {}; attempt(() => limit)`
  const files = {
    'main.mjs': `import './cycle.mjs'; ${early}; attempt(() => { timer = import.meta.url }); let timer
      await import('./late.mjs?v=1'); ${IDLE}`,
    'cycle.mjs': `import { limit } from './main.mjs'; ${TRY}; attempt(() => limit)`,
    'late.mjs': early,
  }
  const printed = ['undefined', 'ReferenceError', 'ReferenceError', '2']
  t.same(await printedBy(t, files), ['ReferenceError', ...printed, 'ReferenceError', ...printed])
})

t.test('to a check, an export is undefined until its declaration has run', async (t) => {
  const main = `${IDLE}; await new Promise(() => {}); export const late = 1`
  const more = ({ eventually }, ada) =>
    eventually('unset', () => ada.running.some(({ exports }) => exports.late === undefined))
  t.equal((await playFile(writeProject(t, main), { more })).verdict, 'passed')
})

t.test('a name that a replaced file does not export is refused', async (t) => {
  const file = writeProject(t, {
    'main.mjs': "import { read, wirte } from './probe.mjs'",
    'probe.mjs': "import 'absent'; export * from './more.mjs'; export const write = 1",
    'more.mjs': 'export const read = 1',
  })
  const message = /"\.\/probe\.mjs" for import "wirte" at .*main\.mjs:1:16/
  await t.rejects(playFile(file, { modules: { './probe.mjs': {} } }), { message })
})

t.test('CommonJS knows its file, its parent and the main module', async (t) => {
  const files = {
    'main.cjs': `console.log(module.id, module.parent); setTimeout(() => require('./lib/a.cjs')); ${IDLE}`,
    'lib/a.cjs': "console.log(module.parent === require.main, module.path); require('./b.cjs')",
    'lib/b.cjs': 'console.log(module.filename, module.parent.filename, require.main.filename)',
  }
  t.same(await printedBy(t, files), ['. null', 'true /lib', '/lib/b.cjs /lib/a.cjs /main.cjs'])
})

t.test('decorators are refused if tsconfig.json asks for their metadata', async (t) => {
  const project = (options) => ({
    'main.ts': `const mark = (_: unknown) => {}; @mark class Pump {}; ${IDLE}`,
    'tsconfig.json': `{ "extends": "./base", /* why */ "compilerOptions": { ${options} }, }`,
    'base.json':
      '{ "compilerOptions": { "experimentalDecorators": true, "emitDecoratorMetadata": true } }',
  })
  await t.rejects(printedBy(t, project('')), { message: /emitDecoratorMetadata.* tsc/ })
  t.same(await printedBy(t, project('"emitDecoratorMetadata": false')), [])
})

t.test('a global that a program replaces has the new value, until the process ends', async (t) => {
  const main = `const old = setTimeout; ${IDLE}
    globalThis.fetch = () => 'fetched'
    Object.assign(globalThis, { setTimeout: (act) => old(act, 5, 'wrapped') })
    atob = (globalThis.atob.name === 'atob').toString()
    setTimeout((how) => console.log(how, fetch(), globalThis.atob))`
  t.same(await printedBy(t, main, { schedule }), Array(2).fill('wrapped fetched true'))
})

t.test('only the modules that import a module wait for its top-level await', async (t) => {
  const files = {
    'main.mjs': `import './user.mjs'; import './sibling.mjs'; console.log('main'); ${IDLE}`,
    'user.mjs': "import { value } from './slow.mjs'; import './old.cjs'; console.log(value)",
    'slow.mjs': `import './user.mjs'; console.log('slow'); await new Promise((done) => setTimeout(done, 50))
      export const value = 'user'`,
    'old.cjs': "console.log('old')",
    'sibling.mjs': "console.log('sibling')",
  }
  t.same(await printedBy(t, files), ['slow', 'old', 'sibling', 'user', 'main'])
})

const PROBING = `exports.probe = (name) => { try { require(name) } catch ({ code }) { return code } }
  exports.probeLater = (name) => import(name).catch(({ code }) => code)`

t.test('a probe by a computed name gets the error of Node.js for an absent package', async (t) => {
  const files = {
    'main.mjs': `import { probe, probeLater } from 'database'
      setTimeout(async () => console.log(probe('colours'), await probeLater('@all/colours')))`,
    'node_modules/database/index.js': PROBING,
  }
  t.same(await printedBy(t, files), ['MODULE_NOT_FOUND ERR_MODULE_NOT_FOUND'])
})

t.test('a package that only the probing package can see is not absent', async (t) => {
  const files = {
    'main.mjs': "import { probe } from 'database'; probe('colours')",
    'node_modules/database/index.js': PROBING,
    'node_modules/database/node_modules/colours/index.js': '',
  }
  await t.rejects(printedBy(t, files), /loads colours by a computed name/)
})
