/**
 * The types of the package work for each supported kind of file, module resolution and compiler,
 * all with `strict` and without skipLibCheck, and with neither DOM nor `@types/node`.
 */

import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createProject, ROOT, runProgram, succeed, TIMEOUT_MS, tool, write } from './project.ts'

/** Typical code with Lyre. The expected errors fail if a type has become `any`. */
const PROGRAM = `
import { createLyre, text, TimeoutError, UsageError, type Lyre, type LyreEvents } from 'lyre'
import { encodeBeacon, type Uuid } from 'lyre/protocol'
import { callContext, defineService, serve, use } from 'lyre/services'
import { check, type CheckResult, Simulation } from 'lyre/sim'

export const lyre: Lyre = createLyre({ name: 'ada' })
lyre.on('whisper', ({ peer, content }) => {
  const whispered: string = text(content)
  const uuid: Uuid = peer.uuid
  lyre.whisper(uuid, whispered)
})
export class Late extends TimeoutError {}
export function blame(error: unknown): UsageError | string {
  return error instanceof UsageError ? error : error instanceof TimeoutError ? error.message : ''
}
export async function live(): Promise<void> {
  await lyre.start()
  await lyre.waitForPeers(1, { group: 'CHAT', timeoutMs: 5 })
  await lyre[Symbol.asyncDispose]()
}
interface Lamp { set(on: boolean): boolean; level(): AsyncIterable<number> }
const lamp = defineService<Lamp>('lamp', { set: { idempotent: true } })
serve(lyre, lamp, { set: (on) => on && callContext().peer.name !== '', async *level() { yield 1 } })
export async function shine(): Promise<boolean> {
  for await (const level of use(lyre, lamp).level()) if (level > 1) break
  return use(lyre, lamp, { timeoutMs: 5 }).set(true)
}
// @ts-expect-error
use(lyre, lamp).set('on')
// @ts-expect-error
serve(lyre, lamp, { set: () => 1, async *level() {} })
interface Heater { set(on?: boolean): Date }
const heater = defineService<Heater>('heater')
serve(lyre, heater, { set: (on) => new Date(on && callContext().peer.name !== '' ? 1 : 0) })
export const switched: Promise<Date> = use(lyre, heater).set()
// @ts-expect-error
serve(lyre, heater, { set: (on, { peer }) => new Date(on && peer ? 1 : 0) })
export const removeHook: () => void = lyre.beforeStop(({ signal }) => lyre.drained({ signal }))
export const simulation = new Simulation({ seed: 1 })
export const simulated: Lyre = simulation.createLyre({ name: 'bob' })
export const others = { encodeBeacon, check }
export type Others = { readonly result: CheckResult; readonly events: LyreEvents }
// @ts-expect-error
export const wrong: number = createLyre()
// @ts-expect-error
lyre.on('whisper', ({ nothing }) => nothing)
// @ts-expect-error
createLyre({ nothing: 1 })
`
/** Lyre has private members, so a class of another declaration does not fit. */
const MEETING = `
import { lyre as theirs } from './required.cjs'
import { UsageError, type Lyre } from 'lyre'
export const ours: Lyre = theirs
export const refusal: UsageError = new (await import('./required.cjs')).UsageError('no')
`
const FILES = {
  'imported.mts': PROGRAM,
  'required.cts': `${PROGRAM}\nexport { UsageError }\n`,
  'commonjs/package.json': '{ "type": "commonjs" }',
  'commonjs/program.ts': PROGRAM,
  'module/package.json': '{ "type": "module" }',
  'module/program.ts': PROGRAM,
}
const BARE = { lib: ['es2022'], types: [] }

const TYPESCRIPT = join(ROOT, 'node_modules/typescript/lib/tsc.js')
const COMPILERS = [
  {
    name: 'the TypeScript of this project',
    path: TYPESCRIPT,
    modes: [
      { module: 'node16' },
      { module: 'node18' },
      { module: 'node20' },
      { module: 'nodenext' },
      { module: 'esnext', moduleResolution: 'bundler' },
      { module: 'preserve', moduleResolution: 'bundler' },
      { module: 'commonjs', moduleResolution: 'bundler' },
      { module: 'commonjs', moduleResolution: 'node10', ignoreDeprecations: '6.0' },
    ],
  },
  {
    name: 'TypeScript 7.0',
    path: tool('typescript-7.0/lib/tsc.js'),
    modes: [
      { module: 'node16' },
      { module: 'nodenext' },
      { module: 'esnext', moduleResolution: 'bundler' },
      { module: 'preserve', moduleResolution: 'bundler' },
    ],
  },
  {
    name: 'TypeScript 5.9',
    path: tool('typescript-5.9/lib/tsc.js'),
    modes: [
      { module: 'node16' },
      { module: 'nodenext' },
      { module: 'preserve', moduleResolution: 'bundler' },
      { module: 'commonjs', moduleResolution: 'node10' },
    ],
  },
  {
    name: 'TypeScript 5.3',
    path: tool('typescript-5.3/lib/tsc.js'),
    modes: [
      { module: 'node16' },
      { module: 'esnext', moduleResolution: 'bundler' },
      { module: 'commonjs', moduleResolution: 'node10' },
    ],
  },
]

t.setTimeout(TIMEOUT_MS)
const project = await createProject(t, 'commonjs', FILES)

async function compile(compiler: string, options: object, files: readonly string[]) {
  // All declarations are checked, except those that come with the compiler.
  const libraries = { skipLibCheck: false, skipDefaultLibCheck: true }
  const compilerOptions = { noEmit: true, strict: true, target: 'es2022', ...libraries }
  write(project, {
    'tsconfig.json': JSON.stringify({ files, compilerOptions: { ...compilerOptions, ...options } }),
  })
  const { code, stdout } = await runProgram(project, process.execPath, [compiler])
  return { code, stdout }
}

for (const { name, path, modes } of COMPILERS) {
  t.test(`${name} accepts the types`, async (t) => {
    const files = Object.keys(FILES).filter((file) => file.endsWith('ts'))
    for (const mode of modes) {
      const { code, stdout } = await compile(path, { ...BARE, ...mode }, files)
      t.same({ code, stdout }, { code: 0, stdout: '' }, JSON.stringify(mode))
    }
  })
}

/** Compiles a file of this folder, in which `// Error: TEXT` stands above each mistake. */
async function checkMistakes(t, compiler: string, name: string) {
  const program = readFileSync(join(ROOT, `test/package/${name}.ts`), 'utf8')
  write(project, { [`${name}.mts`]: program })
  const options = { ...BARE, module: 'node16', skipLibCheck: true }
  const { stdout } = await compile(compiler, options, [`${name}.mts`])
  const expected = program.split('\n').flatMap((line, index) => {
    const [, part] = line.split('// Error: ')
    return part === undefined ? [] : [[`${name}.mts(${index + 2},`, part]]
  })
  const errors = stdout.split(/^(?=\S)/m)
  t.equal(errors.length, expected.length, 'all other lines compile', { stdout })
  for (const [index, parts] of expected.entries()) {
    for (const part of parts) t.match(errors[index], part)
  }
}

t.test('types follow from validators, and each mistake has a message that names it', async (t) => {
  for (const name of ['zod', 'valibot', 'arktype']) {
    symlinkSync(tool(name), join(project, 'node_modules', name), 'junction')
  }
  await checkMistakes(t, TYPESCRIPT, 'validators')
})

for (const { name, path } of COMPILERS.slice(0, 3)) {
  t.test(`${name} names the real mistake in a call of an overloaded function`, (t) =>
    checkMistakes(t, path, 'overloads'),
  )
}

t.test('a page with typed stores compiles, also with the TypeScript of Vite', async (t) => {
  write(project, {
    'stores.mts': `import { join, mapStore, openMap, typedValues, valueStore } from 'lyre/browser'
      import * as z from 'zod'
      const lyre = await join({ reload: true })
      const keys = { target: z.number().default(20) }
      const plain = mapStore(await openMap(lyre, 'one', { keys }), 'target')
      const filled = mapStore(await openMap(lyre, 'two', { keys, defaults: true }), 'target')
      const live = valueStore(typedValues(lyre, keys), 'target')
      export const all: number[] = [plain, filled, live].map((one) => one.getSnapshot()[0].value)
      // @ts-expect-error
      export const wrong: string = filled.getSnapshot()[0].value`,
  })
  const options = { module: 'esnext', moduleResolution: 'bundler', types: [], skipLibCheck: true }
  for (const { name, path } of COMPILERS.slice(0, 3))
    t.same(await compile(path, options, ['stores.mts']), { code: 0, stdout: '' }, name)
})

t.test('import and require give the same types', async (t) => {
  write(project, { 'meeting.mts': MEETING })
  t.same(await compile(TYPESCRIPT, { ...BARE, module: 'node16' }, ['meeting.mts']), {
    code: 0,
    stdout: '',
  })
})

t.test('a CommonJS project of tsc --init can use all names', async (t) => {
  write(project, {
    'whole.cts': `import lyre = require('lyre')
      const node: lyre.Lyre = lyre.createLyre()
      const refusal: lyre.UsageError = new lyre.UsageError('no')
      export = { node, refusal }`,
  })
  const options = { ...BARE, module: 'nodenext', verbatimModuleSyntax: true }
  t.same(await compile(TYPESCRIPT, options, ['whole.cts']), { code: 0, stdout: '' })
})

t.test('the types work with the strictest settings', async (t) => {
  const program = `import { createLyre, type Lyre, type LyreOptions } from 'lyre'
    declare const environment: { [name: string]: string }
    export const options: LyreOptions = {
      name: environment['NAME'],
      interface: environment['INTERFACE'],
      limits: undefined,
      mdns: undefined,
    }
    export const node: Lyre = createLyre(options)
    export const waiting = node.waitForPeers(1, { timeoutMs: undefined, group: environment['GROUP'] })`
  write(project, { 'strictest.mts': program })

  const strictest = {
    allowUnreachableCode: false,
    allowUnusedLabels: false,
    exactOptionalPropertyTypes: true,
    isolatedModules: true,
    noFallthroughCasesInSwitch: true,
    noImplicitOverride: true,
    noImplicitReturns: true,
    noPropertyAccessFromIndexSignature: true,
    noUncheckedIndexedAccess: true,
    noUncheckedSideEffectImports: true,
    noUnusedLocals: true,
    noUnusedParameters: true,
    verbatimModuleSyntax: true,
  }

  t.same(
    await compile(TYPESCRIPT, { ...BARE, ...strictest, module: 'nodenext' }, ['strictest.mts']),
    { code: 0, stdout: '' },
  )
})

t.test('AbortSignal has the type of DOM or of @types/node', async (t) => {
  const signalled = `import { createLyre } from 'lyre'
    const controller = new AbortController()
    export const waiting = createLyre().waitForPeers(1, { signal: controller.signal })
    controller.signal.addEventListener('abort', () => controller.signal.throwIfAborted())
    // @ts-expect-error
    createLyre().waitForPeers(1, { signal: {} })`
  write(project, { 'signalled.mts': signalled, 'signalled.cts': signalled })
  const files = ['signalled.mts', 'signalled.cts']
  for (const options of [
    { lib: ['es2022', 'dom'], types: [] },
    { lib: ['es2022'], types: ['node'], typeRoots: [join(ROOT, 'node_modules/@types')] },
  ]) {
    t.same(
      await compile(TYPESCRIPT, { ...options, module: 'node16' }, files),
      { code: 0, stdout: '' },
      options.types.join() || 'DOM',
    )
  }
})

t.test('version 5 of the sockets has types in a project with @types/node', async (t) => {
  const use = `export const push: zmq.Socket = zmq.socket('push', { linger: 0 }).send('a', zmq.ZMQ_SNDMORE)
    // @ts-expect-error
    zmq.socket('nothing')`
  const programs = {
    'five.mts': `import zmq from 'lyre/zeromq/v5-compat'\n${use}`,
    'five.cts': `import zmq = require('lyre/zeromq/v5-compat')\n${use}`,
  }
  write(project, programs)
  const typeRoots = [join(ROOT, 'node_modules/@types')]
  const options = { lib: ['es2022'], types: ['node'], typeRoots, module: 'node16' }
  t.same(await compile(TYPESCRIPT, options, Object.keys(programs)), { code: 0, stdout: '' })
})

t.test('each value that require() returns has a type', async (t) => {
  const programs: Record<string, string> = {}
  for (const entry of [
    'lyre',
    'lyre/protocol',
    'lyre/services',
    'lyre/files',
    'lyre/feeds',
    'lyre/maps',
    'lyre/leaders',
    'lyre/jobs',
    'lyre/devices',
    'lyre/mqtt',
    'lyre/zeromq',
    'lyre/web',
    'lyre/vite',
    'lyre/sim',
  ]) {
    const keys = `console.log(JSON.stringify(Object.keys(require('${entry}'))))`
    const names: string[] = JSON.parse(await succeed(project, process.execPath, ['-e', keys]))
    t.ok(names.length > 0)
    const program = `import { ${names.join(', ')} } from '${entry}'
      export const values = [${names.join(', ')}]`
    for (const extension of ['cts', 'mts']) programs[`all/${entry}.${extension}`] = program
  }

  write(project, programs)
  t.same(await compile(TYPESCRIPT, { ...BARE, module: 'node16' }, Object.keys(programs)), {
    code: 0,
    stdout: '',
  })
})

t.test('a page gets the types of /lyre.js as the guide says', async (t) => {
  write(project, {
    'page.mts': `import { defineService, join, text, use } from '/lyre.js'
      const lyre = await join({ name: 'ada' })
      lyre.on('shout', ({ peer, content }) => lyre.whisper(peer, text(content)))
      // @ts-expect-error
      use(lyre, defineService<{ set(on: boolean): void }>('lamp')).set('on')
      // @ts-expect-error
      lyre.on('enter', ({ content }) => content)`,
  })
  const paths = { '/lyre.js': ['./node_modules/lyre/dist/web/client/index.d.ts'] }
  const options = {
    paths,
    module: 'esnext',
    moduleResolution: 'bundler',
    lib: ['es2022', 'dom'],
    types: [],
  }
  const { code, stdout } = await compile(TYPESCRIPT, options, ['page.mts'])
  t.same({ code, stdout }, { code: 0, stdout: '' })
})
