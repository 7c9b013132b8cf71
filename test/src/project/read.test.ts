/** The project file becomes a model, and each mistake is refused with its line. */

import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ignore from 'ignore'
import t from 'tap'
import { findProjectFile } from '../../../src/project/find.ts'
import { readProject } from '../../../src/project/read.ts'
import { NEEDS_MODES } from '../../support/platform.ts'

const BASE = {
  name: 'shed',
  programs: { pump: { run: 'pump.js' } },
  machines: { pi: { programs: ['pump'] } },
}

const textOf = (changes: object): string => JSON.stringify({ ...BASE, ...changes }, undefined, 2)
const pump = (changes: object): object => ({ programs: { pump: { run: 'pump.js', ...changes } } })
const pi = (changes: object): object => ({ machines: { pi: { programs: ['pump'], ...changes } } })

function read(folder: string, content: string | Uint8Array) {
  writeFileSync(join(folder, 'lyre.jsonc'), content)
  return readProject(join(folder, 'lyre.jsonc'))
}

t.test('a short file gets safe defaults', async (t) => {
  const root = t.testdir()
  t.hasStrict(read(root, textOf({})), {
    app: root,
    group: 'FLEET',
    programs: [{ kind: 'run', command: ['pump.js'], role: 'shed@pump' }],
    machines: [
      { ssh: 'pi.local', isRoot: false, restartBlockedMs: 120_000, memoryBytesMax: 'auto' },
    ],
  })
})

t.test('a machine overrides the settings at the top, and adds to their variables', async (t) => {
  const top = { root: true, memoryMax: '64M', restartBlocked: '9s', env: { A: '1', B: '1' } }
  const own = pi({ root: false, restartBlocked: 'off', env: { B: '2' } })
  const [machine] = read(t.testdir(), textOf({ ...top, ...own })).machines
  t.hasStrict(machine, { isRoot: false, restartBlockedMs: 0, memoryBytesMax: 2 ** 26 })
  t.same(Object.fromEntries(machine.env), { A: '1', B: '2' })
})

t.test('secrets, keys and replacements stay behind, whatever exclude says', async (t) => {
  const changes = {
    exclude: ['!.env'],
    mocks: { onoff: 'mocks\\[a].js' },
    network: { key: 'a.key' },
  }
  const { exclude } = read(t.testdir(), textOf(changes))
  const paths =
    '.env a/.env.local .git/HEAD .lyre/a mocks/[a].js a.key a.key.device lyre.jsonc pump.js'
  t.same(ignore().add(exclude).filter(paths.split(' ')), ['pump.js'])
})

t.test('the data of this computer stays behind, unless exclude lets it travel', async (t) => {
  const changes = { data: ['db/', 'a.db', 'seed.json'], exclude: ['!seed.json'] }
  const { exclude } = read(t.testdir(), textOf(changes))
  const paths = ['db/log.csv', 'a.db', 'a.db-wal', 'seed.json', 'lib/db/a.js']
  t.same(ignore().add(exclude).filter(paths), ['seed.json', 'lib/db/a.js'])
})

t.test('comments, trailing commas and the encodings of Windows change nothing', async (t) => {
  const root = t.testdir()
  const plain = textOf({ env: { BED: 'süd' } })
  const text = `\uFEFF// shed\n${plain.replace(/}$/, ', /* end */ }')}`.replaceAll('\n', '\r\n')
  for (const bytes of [text, Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()]) {
    t.strictSame(read(root, bytes), read(root, plain))
  }
  t.throws(() => read(root, Buffer.from(plain, 'latin1')), /save it as UTF-8/)
})

t.test('no-break spaces count as spaces, except in a string', async (t) => {
  const text = textOf({ env: { BED: 'a b' } }).replaceAll(' ', '\u00a0')
  t.equal(read(t.testdir(), text).machines[0].env.get('BED'), 'a\u00a0b')
})

t.test('wrong syntax is refused with its line and column', async (t) => {
  const root = t.testdir()
  for (const [text, message] of [
    ['// nothing', ':1:1: the file has no settings'],
    ['{\n"a": 1\n"b": 2}', ':3:1: a comma'],
    ['{\r\n “name”: 1}', ':2:2: names and strings need straight double quotes'],
    ['{\n\u200b"a": 1}', ':2:1: remove the invisible character U+200B'],
    ['{\n<<<<<<< HEAD\n}', ':2:1: resolve this merge conflict'],
    ['{"name": "a",\n"name": "b"}', ':2:1: name: name occurs twice'],
  ]) {
    t.throws(() => read(root, text), { name: 'UsageError', message }, message)
  }
})

t.test('a wrong setting is refused with its line and with advice', async (t) => {
  const root = t.testdir()
  const secret = pump({ secrets: ['TOKEN'] })
  const env = { TOKEN: 'value' }
  const beside = (others: object): object => ({ machines: { ...BASE.machines, ...others } })

  // The second item is on the wrong line, and on no later one.
  for (const [changes, mark, advice] of [
    [{ biuld: 'tsc' }, 'biuld', 'did you mean build'],
    [{ constructor: 1 }, 'constructor', 'no such setting'],
    [{ build: 'tsc --watch' }, 'build', 'has to end'],
    [{ app: 'a/../..' }, 'app', 'leaves its folder'],
    [{ include: ['C:\\a'] }, 'C:', 'leaves its folder'],
    [{ app: 'a/b', include: ['a'] }, '"a"', 'overlaps'],
    [{ data: ['.'] }, '"."', 'not the folder itself'],
    [{ probation: '30' }, 'probation', 'A duration is'],
    [{ network: { port: 0 } }, 'port', 'from 1 to 65535'],
    [{ network: { connect: ['hub'] } }, 'hub', 'HOST:PORT'],
    [{ network: { interface: 'a' } }, 'interface', 'LYRE_INTERFACE'],
    [{ env: { LYRE_OPEN: '1' } }, 'LYRE_OPEN', 'itself'],
    [{ env: { PIN: '1\n2' } }, 'PIN', 'line breaks'],
    [{ roles: { owner: {} } }, 'owner', 'all rights'],
    [{ mocks: { onoff: 'pump.js' } }, 'onoff', 'never reaches a machine'],
    [pump({ lyre: 'web' }), '"pump": {', 'either "run"'],
    [pump({ run: undefined, lyre: 'wbe' }), 'wbe', 'did you mean web'],
    [pump({ run: 'camera.py' }), 'camera', 'pipe'],
    [pump({ may: { sevre: [] } }), 'sevre', 'did you mean serve'],
    [pump({ may: { set: 'a' } }), 'set', 'a list'],
    [pump({ may: { join: ['*'] } }), 'join', 'key-only'],
    [pump({ may: { call: ['valve'] } }), 'valve', 'a service and a method'],
    [pump({ may: { write: ['plan'] } }), 'plan', 'a map and a key'],
    [{ name: 'a'.repeat(60) }, '"pump": {', 'shorten'],
    [pi({ programs: undefined }), '"pi"', '"programs" is missing'],
    [pi({ programs: ['pump', 'pmup'] }), 'pmup', 'the only program is pump'],
    [pi({ programs: ['pump', 'pump'] }), 'pump', 'twice'],
    [pi({ ssh: '-p 22' }), 'ssh', 'USER@HOST'],
    [beside({ Pi: { programs: [] } }), 'Pi', 'only in case'],
    [beside({ two: { programs: [], ssh: 'pi.local' } }), 'two', 'pi is also at'],
    [{ ...pump({ nodes: ['a'] }), ...beside({ two: BASE.machines.pi }) }, 'pump', 'pi has already'],
    [{ ...secret, env }, 'value', 'a secret of pump'],
    [{ ...secret, ...pi({ env }) }, 'value', 'a secret of pump'],
    [pump({ secrets: ['TOKEN'], env }), 'value', 'a secret of pump'],
  ] as const) {
    const text = textOf(changes)
    const line = text.split('\n').findLastIndex((one) => one.includes(mark)) + 1
    const message = RegExp(`lyre.jsonc:${line}:.*${advice}`)
    t.throws(() => read(root, text), { name: 'UsageError', message }, advice)
  }
})

t.test("the search for the file ends at the project's root", async (t) => {
  const root = t.testdir({ 'lyre.jsonc': '', src: { deep: {} }, other: { '.git': '', src: {} } })
  t.equal(findProjectFile(join(root, 'src/deep')), join(root, 'lyre.jsonc'))
  t.equal(findProjectFile(join(root, 'other/src')), undefined)
})

t.test('the search enters no folder that all users share', NEEDS_MODES, async (t) => {
  const shared = t.testdir({ 'lyre.jsonc': '', own: {} })
  chmodSync(shared, 0o1777)
  t.equal(findProjectFile(join(shared, 'own')), undefined)
})

t.test('the file of a second site has its own group, unless it names one', async (t) => {
  const root = t.testdir({ 'bench.jsonc': textOf({}), 'barn.jsonc': textOf({ group: 'G' }) })
  t.equal(readProject(join(root, 'bench.jsonc')).group, 'FLEET-bench')
  t.equal(readProject(join(root, 'barn.jsonc')).group, 'G')
})

t.test("Python's environments and caches stay behind, unless exclude asks for them", async (t) => {
  const root = t.testdir()
  const paths = ['.venv/bin/python', 'venv/a', 'lib/__pycache__/a.pyc', 'lib/a.py']
  const sentWith = (exclude: string[]): string[] =>
    ignore()
      .add(read(root, textOf({ exclude })).exclude)
      .filter(paths)
  t.same(sentWith([]), ['lib/a.py'])
  t.same(sentWith(['!venv']), ['venv/a', 'lib/a.py'])
})

t.test('a file that is too large or too deep is refused', async (t) => {
  const root = t.testdir()
  t.throws(() => read(root, textOf({}) + ' '.repeat(2 ** 18)), /is larger than 256 KiB/)
  for (const part of ['[', '{"a":', '[},', '{],"a":'])
    t.throws(() => read(root, part.repeat(30_000)), /:1:\d+: .* more than 32 levels/)
  t.doesNotThrow(() =>
    read(root, `// ${'{'.repeat(99)}\n${textOf({ build: '['.repeat(200_000) })}`),
  )
})
