/** A program file does what it does under `node`, and nothing of it reaches the real machine. */

import { readdirSync } from 'node:fs'
import t from 'tap'
import { newFolder } from '../../../support/folders.ts'
import { fault } from '../../../support/scenarios.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'
const CODE_OF =
  'const codeOf = async (act) => { try { return await act() } catch (error) { return error.code ?? error.name } }'

t.test('CommonJS has module.require, and is strict only if it says so', async (t) => {
  const files = {
    'main.mjs': `import './old.cjs'; import './new.cjs'; ${IDLE}`,
    'old.cjs':
      "const own = module; console.log(own.require('path').sep, (function () { return !this })())",
    'new.cjs': "'use strict'; console.log((function () { return !this })())",
  }
  t.same(await printedBy(t, files), ['/ false', 'true'])
})

t.test('an ES module is strict, and has only what Node.js gives it', async (t) => {
  const files = {
    'main.js': `import data from './data.json' with { type: 'json' }; ${CODE_OF}; ${IDLE}
      for (const act of [
        () => { Object.freeze(data).a = 2 }, () => __dirname, () => require('path'), () => import('./part'),
        () => import('old/part'), () => import('absent'), () => import('./data.json'),
        async () => (await import('./data.json', { with: { type: 'json' } })).default.a,
        () => import.meta.resolve('./a.txt'),
      ]) console.log(await codeOf(act))`,
    ...{ 'part.js': '', 'data.json': '{ "a": 1 }', 'node_modules/old/part.js': '' },
  }
  t.same(await printedBy(t, files), [
    ...['TypeError', 'ReferenceError', 'ReferenceError', ...Array(3).fill('ERR_MODULE_NOT_FOUND')],
    ...['ERR_IMPORT_ATTRIBUTE_MISSING', '1', 'file:///a.txt'],
  ])
})

t.test('a file that reads its own path gets NODE_ENV from its environment', async (t) => {
  const files = { 'main.mjs': `console.log(import.meta.url, process.env.NODE_ENV); ${IDLE}` }
  t.same(await printedBy(t, files), ['file:///main.mjs undefined'])
  const env = { NODE_ENV: 'production' }
  t.same(await printedBy(t, files, { env }), ['file:///main.mjs production'])
})

t.test('TypeScript keeps its tsconfig.json, and what compilers allow', async (t) => {
  const files = {
    'main.ts': `import './part'; class A { n = 5 }; class B extends A { n!: number }
      console.log(new B().n, import.meta.url, __dirname); ${IDLE}`,
    'part.ts': '',
    'tsconfig.json': '{ "compilerOptions": { "useDefineForClassFields": false } }',
  }
  t.same(await printedBy(t, files), ['5 file:///main.ts /'])
})

t.test(
  'a name that is not exported, or a replacement that nothing imports, is refused',
  async (t) => {
    for (const [main, modules, message] of [
      ["import { safeFile } from 'lyre'", {}, /"lyre" for import "safeFile" at .*main\.mjs:1:10/],
      ["import { nope } from 'fs'", {}, /"node:fs" for import "nope"/],
      ["import 'onoff'", { onof: {} }, /replaces onof, but the program does not import it/],
    ]) {
      await t.rejects(playFile(writeProject(t, main), { modules }), { name: 'UsageError', message })
    }
  },
)

t.test('require.resolve() finds only what is there', async (t) => {
  const files = {
    'main.cjs': `require('./lib/a.cjs'); ${IDLE}`,
    'lib/a.cjs': `console.log(require.resolve('./b'), require.resolve('old'), require.resolve('fs'))
      try { require.resolve('absent') } catch ({ code }) { console.log(code) }`,
    ...{ 'lib/b.js': '', 'node_modules/old/index.js': '' },
  }
  t.same(await printedBy(t, files), ['/lib/b.js /node_modules/old/index.js fs', 'MODULE_NOT_FOUND'])
})

t.test('what a program adds to modules of Node.js or the global object ends with it', async (t) => {
  const main = `import Emitter, { EventEmitter } from 'events'; import zlib from 'zlib'; import assert from 'assert'
    const all = [Emitter, zlib, assert, Function('return this')()]
    assert(Emitter === EventEmitter && new (class extends Emitter {})() instanceof Emitter)
    console.log(all.map((one) => (one.starts = (one.starts ?? 0) + 1)).join()); ${IDLE}`
  const schedule = [fault('kill', 2_000, 500)]
  t.same(await printedBy(t, main, { schedule }), ['1,1,1,1', '1,1,1,1'])
})

t.test('marks, events, files and Temporal have the virtual time', async (t) => {
  const main = `const [now, wall, event] = [performance.now(), Date.now(), new Event('a')]; ${IDLE}
    const mark = performance.mark('a')
    await new Promise((done) => setTimeout(done, 500))
    console.log([
      mark.startTime - now, event.timeStamp - now, performance.measure('b', 'a').duration, new File([], 'a').lastModified - wall,
      (globalThis.Temporal?.Now.instant().epochMilliseconds ?? Date.now()) - wall,
    ].map(Math.round).join())`
  t.same(await printedBy(t, main), ['0,0,500,500,500'])
})

t.test('virtual time does not pass while WebAssembly compiles', async (t) => {
  const main = `const [bytes, now] = [new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0]), Date.now()]; ${CODE_OF}; ${IDLE}
    const { module, instance } = await WebAssembly.instantiate(bytes)
    const other = await WebAssembly.instantiate(await WebAssembly.compile(bytes))
    console.log(module instanceof WebAssembly.Module, other.constructor === instance.constructor)
    console.log(await codeOf(() => WebAssembly.compile(bytes.slice(1))), Date.now() - now)`
  t.same(await printedBy(t, main), ['true true', 'CompileError 0'])
})

t.test('ticks come before promises, except at the top level of an ES module', async (t) => {
  const main = `const race = () => { Promise.resolve('promise').then(console.log); process.nextTick(console.log, 'tick') }
    race(); setTimeout(race, 5)`
  t.same(await printedBy(t, { 'main.cjs': main }), ['tick', 'promise', 'tick', 'promise'])
  t.same(await printedBy(t, main), ['promise', 'tick', 'tick', 'promise'])
})

t.test('a variable that CommonJS does not declare ends with the process', async (t) => {
  const main = `if (typeof startCount === 'undefined') startCount = 0
    console.log(++startCount, globalThis.startCount, 'class = this = 1'); ${IDLE}`
  const printed = await printedBy(
    t,
    { 'main.cjs': main },
    { schedule: [fault('kill', 2_000, 500)] },
  )
  t.same(printed, Array(2).fill('1 1 class = this = 1'))
})

t.test(
  'streams use the simulated disk with `fs: undefined`, and close the handle that they get',
  async (t) => {
    const main = `import fs from 'fs'; import { pipeline } from 'stream/promises'; ${IDLE}
    const [folder] = process.argv.slice(2); fs.mkdirSync(folder, { recursive: true })
    await pipeline(['hello'], fs.createWriteStream(folder + '/a', { fs: undefined }))
    const from = await fs.promises.open(folder + '/a')
    const to = await fs.promises.open('b', 'w')
    await pipeline(fs.createReadStream(null, { fd: from }), fs.createWriteStream(null, { fd: to }))
    await from.close(); await to.close(); console.log(fs.readFileSync('b', 'utf8'))`
    const folder = newFolder(t)
    t.same([await printedBy(t, main, { args: [folder] }), readdirSync(folder)], [['hello'], []])
  },
)
