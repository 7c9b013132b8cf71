/**
 * Checks the pages for users: their programs compile and print the stated output, and everything in
 * the API is on the page about the API.
 *
 * A `ts` block with an import begins a program, and the blocks below continue it. Each block
 * without a program above it is a program of its own, with the code in GIVEN before it. A program
 * with `//> text` behind a line is run, in its own networks, and has to print exactly those texts
 * in that order.
 */

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t, { type Test } from 'tap'
import ts from 'typescript'
import { EVENT_TYPES } from '../../src/node/events/events.ts'
import { wholeList } from '../support/list-patterns.ts'
import { MANUAL } from '../support/manual.ts'
import { freePort } from '../support/nodes.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const GIVEN = [
  "import { createLyre, text, type Lyre, type Peer } from 'lyre'",
  'declare const lyre: Lyre, peer: Peer, signal: AbortSignal, uuid: string, endpoint: string',
  'declare const frames: Uint8Array[], readings: string[]',
  '{',
].join('; ')

type Program = { readonly path: string; readonly text: string }

function read(path: string): string {
  return readFileSync(`${ROOT}/${path}`, 'utf8')
}

/** The programs of a page. Lines keep their numbers in the page, so that errors lead there. */
function programsOf(path: string, page: string): Program[] {
  const programs: string[][] = []
  let block: string[] | undefined
  let begun = false
  for (const [index, line] of page.split('\n').entries()) {
    if (/^ *```/.test(line)) {
      block = block === undefined && /^ *```ts$/.test(line) ? [] : undefined
      const opening = page.split('\n')[index + 1] ?? ''
      if (block !== undefined && (!begun || opening.startsWith('import '))) {
        begun = opening.startsWith('import ')
        programs.push(begun ? [] : [GIVEN])
      }
    } else if (block !== undefined) {
      const program = programs.at(-1) ?? []
      while (program.length < index) program.push('')
      program.push(line)
    }
  }
  const closed = programs.map((lines) => (lines[0] === GIVEN ? [...lines, '}'] : lines))
  return closed.map((lines, index) => ({
    path: path.replace(/md$/, `${index}.ts`),
    text: lines.join('\n'),
  }))
}

/** All compilations share the same declarations. */
const declarations = new Map<string, ts.SourceFile | undefined>()

/**
 * The errors of the compiler with the settings of the project, except that a program may have
 * unused names.
 */
function complaintsOf(programs: readonly Program[]): string[] {
  const { config } = ts.readConfigFile(`${ROOT}/tsconfig.json`, ts.sys.readFile)
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, ROOT)
  Object.assign(options, { noUnusedLocals: false, noPropertyAccessFromIndexSignature: false })

  const texts = new Map(programs.map(({ path, text }) => [`${ROOT}${path}`, text]))
  const host = ts.createCompilerHost(options)
  const { fileExists, readFile, getSourceFile } = host
  host.fileExists = (path) => texts.has(path) || fileExists(path)
  host.readFile = (path) => texts.get(path) ?? readFile(path)
  host.getSourceFile = (path, version, ...rest) => {
    const text = texts.get(path)
    if (text !== undefined) return ts.createSourceFile(path, text, version)
    if (!declarations.has(path)) declarations.set(path, getSourceFile(path, version, ...rest))
    return declarations.get(path)
  }

  const program = ts.createProgram([...texts.keys()], options, host)
  return [...texts.keys()].flatMap((path) => {
    const source = program.getSourceFile(path)
    const found = [
      ...program.getSyntacticDiagnostics(source),
      ...program.getSemanticDiagnostics(source),
    ]
    return found.map(({ start = 0, messageText }) => {
      const line = (source?.getLineAndCharacterOfPosition(start).line ?? 0) + 1
      return `${path.replace(ROOT, '')} line ${line}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`
    })
  })
}

/** The output that a program states. */
function promisesOf({ text }: Program): string[] {
  return [...text.matchAll(/\/\/> (.*)$/gm)].map(([, promise = '']) => promise)
}

/**
 * Runs a program as a user of the package would.
 * @returns its output.
 */
async function run(t: Test, { text }: Program): Promise<string[]> {
  const networks = new Map<string, number>()
  for (const [, port = ''] of text.matchAll(/beaconPort: (567\d)/g)) {
    if (!networks.has(port)) networks.set(port, await freePort())
  }
  const own = text.replaceAll(/(?<=beaconPort: )567\d/g, (port) => String(networks.get(port)))
  const options = { target: ts.ScriptTarget.ES2023, module: ts.ModuleKind.ESNext }
  const { outputText } = ts.transpileModule(own, { compilerOptions: options })
  const cwd = t.testdir({ 'program.mjs': outputText })
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['program.mjs'], { cwd })
  t.notMatch(stderr, /\(at .*program\.mjs/, 'it runs into no trap')
  return stdout.trimEnd().split('\n')
}

t.test(
  'the Lazy Pirate gets its reply from the load balancer, although a worker dies',
  async (t) => {
    const path = 'examples/zeromq/README.md'
    const programs = programsOf(path, read(path)).map(({ text }) => text)
    const partOf = (mark: string, pattern: RegExp) =>
      pattern.exec(programs.find((text) => text.includes(mark)) ?? '')?.[0] ?? ''
    const text = `${partOf('function distribute', /[\s\S]*(?=const pool)/)}
    ${partOf('ignores the first attempt', /async function ask[\s\S]*?\n}\n/)}
    const server = clients
    const dying = new Request()
    void [collect(), distribute()]
    dying.connect(workers.lastEndpoint)
    await dying.send('ready')
    dying.receive().then(() => work(new Request()))
    console.log(await ask('mint'))
    process.exit()`
    t.same(await run(t, { path, text }), ['mint watered'])
  },
)

/** The names of the public members of a class or interface. */
function membersOf(path: string, name: string): string[] {
  const source = ts.createSourceFile(path, read(path), ts.ScriptTarget.Latest)
  const found = source.statements.find(
    (node): node is ts.ClassDeclaration | ts.InterfaceDeclaration =>
      (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) && node.name?.text === name,
  )
  // The published types lack internal members.
  const members = found?.members.filter(
    (member) => !member.getFullText(source).includes('@internal'),
  )
  const names = (members ?? []).flatMap(({ name }) => (name === undefined ? [] : [name]))
  return names.filter(ts.isIdentifier).map(({ text }) => text)
}

t.test('a program begins at an import and continues in the blocks below', async (t) => {
  const page = ['```ts', 'lyre.peers()', '```', 'x', '```sh', 'ls', '```', '```ts']
  page.push("import { a } from 'b'", '```', '```js', 'no', '```', '  ```ts', '  a() //> 1', '  ```')
  const [alone, program, ...rest] = programsOf('docs/guide/a.md', page.join('\n'))
  t.same(rest, [])
  t.match(alone, { path: 'docs/guide/a.0.ts', text: /^import .*\nlyre\.peers\(\)\n\}$/ })
  t.equal(program?.text.trim().replaceAll(/\n+/g, '\n'), "import { a } from 'b'\n  a() //> 1")
  t.equal(program?.text.split('\n').length, 15, 'its lines are where they are on the page')
  t.same(programsOf('a.md', page.join('\n')).map(promisesOf), [[], ['1']])
})

t.test('a program that does not fit the API is found', async (t) => {
  const wrong = [
    'lyre.shoot()',
    "lyre.shout('CHAT', 7)",
    "lyre.on('enter', ({ content }) => content)",
    "createLyre({ nmae: 'ada' })",
  ]
  const page = ['```ts', ...wrong, '```'].join('\n')
  const complaints = complaintsOf(programsOf('docs/guide/a.md', page))
  t.match(
    complaints,
    wholeList([/line 2: .*shoot/, /line 3: /, /line 4: .*content/, /line 5: .*nmae/]),
  )
})

const programs = MANUAL.flatMap((path) => programsOf(path, read(path)))

t.test('the programs of all pages compile', async (t) => {
  t.ok(programs.length > 5, 'there are programs')
  t.same(complaintsOf(programs), [])
})

for (const program of programs.filter((program) => promisesOf(program).length > 0)) {
  t.test(`${program.path} prints the stated output`, async (t) => {
    t.same(await run(t, program), promisesOf(program))
  })
}

t.test('the page about the API has each method, option, event and error', async (t) => {
  const page = read('docs/reference/api.md')
  const methods = membersOf('src/node/lyre.ts', 'Lyre').filter((name) => name !== 'constructor')
  const errors = read('src/errors.ts').matchAll(/export class (\w+)/g)
  const named = [...methods, ...EVENT_TYPES, ...Array.from(errors, ([, name = '']) => name)]
  const rows = [
    ...membersOf('src/node/options/options.ts', 'LyreOptions'),
    ...membersOf('src/node/options/options.ts', 'LyreLimits'),
  ]
  t.ok(methods.length > 15 && rows.length > 20, 'there is something to look for')
  t.same(
    named.filter((name) => !new RegExp(`\`(\\w+\\.)?${name}\\b`).test(page)),
    [],
    'members, events and errors are named',
  )
  t.same(
    rows.filter((name) => !page.includes(`\n| \`${name}\` |`)),
    [],
    'options and limits have a row each',
  )
})

t.test('the tables of codes have each code', async (t) => {
  const page = read('docs/reference/codes.md') + read('src/node/diagnostics/findings.md')
  const [, union = ''] =
    /type FindingCode =(.*?)\n\n/s.exec(read('src/node/warnings/finding.ts')) ?? []
  const lines = read('cli/subcommands/doctor/diagnosis.ts').match(/\bcode: .*'/g) ?? []
  const raised = readdirSync(`${ROOT}/src`, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap(
      (path) =>
        read(`src/${path}`).match(
          /(\.(note|lose|raise)\((this, )?|progress\(\{ code: |progressOf\()\s*'[a-z-]+'/g,
        ) ?? [],
    )

  // A finding in one line also contains its severity.
  const severities = ['problem', 'warning', 'note', 'ok']
  const codes = Array.from(
    `${union}${lines}${raised}`.matchAll(/'([a-z-]+)'/g),
    ([, code = '']) => code,
  )

  t.ok(codes.length > 40, 'there is something to look for')
  t.same(
    codes.filter(
      (code) =>
        !severities.includes(code) && !new RegExp(`^\\| .*\`${code}\`.* \\|`, 'm').test(page),
    ),
    [],
  )
})

t.test('the page about the API has the defaults of the code', async (t) => {
  const source = read('src/node/options/settings.ts')
  const rows = [...read('docs/reference/api.md').matchAll(/^\| `(\w+)` \| ([\d,]+) \|/gm)]
  t.ok(rows.length > 15)
  for (const [, name = '', shown = ''] of rows) {
    const value = new RegExp(
      `^  ${name}: ([\\d_]+),$|\\b${name} (?:=|\\?\\?) ([\\d_]+|BEACON_PORT)`,
      'm',
    )
    const [, limit, option] = value.exec(source) ?? []
    const found = (limit ?? option)?.replace('BEACON_PORT', '5670').replaceAll('_', '')
    t.equal(shown.replaceAll(',', ''), found, name)
  }
})
