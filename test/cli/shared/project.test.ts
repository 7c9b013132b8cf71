/** Commands take settings from the project file, and build its application. */

import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import t, { type Test } from 'tap'
import { createProgram } from '../../../cli/program.ts'
import { buildProject } from '../../../cli/shared/project-build.ts'
import { readProject } from '../../../src/project/read.ts'
import { PROGRAM_COMMANDS } from '../../../src/project/values.ts'
import { MAIN } from '../../support/command.ts'
import { NEEDS_MODES, NEEDS_SIGNALS } from '../../support/platform.ts'

/** A project whose file has `settings` on its second line. */
function projectWith(t: Test, settings: object, files: object = {}): string {
  const rest = JSON.stringify({ programs: { a: { run: 'a.js' } }, ...settings }).slice(1)
  const text = `{ "name": "shed", "machines": { "pi": { "programs": ["a"] } },\n${rest}`
  return t.testdir({ 'lyre.jsonc': text, ...files })
}

/** The flags with which the action of a command would run. */
async function flagsOf(args: string[], variables: object = {}) {
  const io = { variables: { LYRE_OPEN: '1', ...variables }, errors: new PassThrough() }
  const program = await createProgram(args, { io, exitCode: 0 }, () => {})
  const subcommand = program.commands.find((one) => one.name() === args[0]).action(() => {})
  await program.parseAsync(args, { from: 'user' })
  return subcommand.opts()
}

function build(root: string, errors = new PassThrough(), signal = new AbortController().signal) {
  return buildProject(readProject(join(root, 'lyre.jsonc')), {
    errors,
    signal,
    file: MAIN,
    variables: process.env,
  })
}

t.test('flags override variables, and those override the file', async (t) => {
  const network = { port: 7, ipv6: false, connect: ['a:1', 'b:2'], key: 'site.key' }
  const root = projectWith(t, { network })
  const args = ['values', '--project', join(root, 'lyre.jsonc')]
  t.hasStrict(await flagsOf(args, { LYRE_OPEN: '' }), {
    port: 7,
    ipv6: false,
    connect: ['tcp://a:1', 'tcp://b:2'],
    key: join(root, 'site.key'),
  })
  t.equal((await flagsOf(args, { LYRE_PORT: '8' })).port, 8)
  t.equal((await flagsOf([...args, '--port', '9'], { LYRE_PORT: '8' })).port, 9)
})

t.test('a command that has a folder, or is itself a program, reads no file', async (t) => {
  const root = projectWith(t, { wrong: true })
  t.capture(process, 'cwd', () => root)
  await t.rejects(flagsOf(['values']), /lyre.jsonc:2:/)
  await t.resolves(flagsOf(['values', '--project', 'none']))
  await t.resolves(flagsOf(['deploy', 'dist']))
  await t.resolves(flagsOf(['install', 'pi', '--app', 'dist']))
  t.equal((await flagsOf(['pipe'], { LYRE_DEFAULT_NAME: 'pi/a' })).name, 'pi/a')
})

t.test('each command that a program may name exists', async (t) => {
  const { commands } = await createProgram([], { io: {}, exitCode: 0 }, () => {})
  t.same(
    PROGRAM_COMMANDS.filter((name) => !commands.some((one) => one.name() === name)),
    [],
  )
})

t.test("the build finds the project's tools, and include follows", NEEDS_MODES, async (t) => {
  const compile = '#!/bin/sh\nmkdir dist && : > dist/a.js'
  const files = { 'b.py': '', node_modules: { '.bin': { compile } } }
  const root = projectWith(t, { app: 'dist', build: 'compile', include: ['b.py'] }, files)
  chmodSync(join(root, 'node_modules/.bin/compile'), 0o755)
  await build(root)
  t.same(readdirSync(join(root, 'dist')), ['a.js', 'b.py'])
})

t.test('a copy of include goes with its source, and what others wrote stays', async (t) => {
  const py = { kept: '', changed: '', old: { 'a.py': '' } }
  const files = { py, dist: { 'a.js': '', py: { built: '' } } }
  const root = projectWith(t, { app: 'dist', include: ['py'] }, files)
  await build(root)

  writeFileSync(join(root, 'dist/py/changed'), 'by a program')
  for (const name of ['old', 'changed']) rmSync(join(root, 'py', name), { recursive: true })
  await build(root)
  t.same(readdirSync(join(root, 'dist/py')), ['built', 'changed', 'kept'])
})

t.test('a failed build shows its output and its exit code', async (t) => {
  const errors = new PassThrough()
  await t.rejects(build(projectWith(t, { build: 'echo broken && exit 3' }), errors), /exit code 3/)
  t.match(String(errors.read()), 'broken')
})

t.test('a signal ends the build with its children', NEEDS_SIGNALS, async (t) => {
  const leaving = new AbortController()
  const errors = new PassThrough().once('data', () => leaving.abort(new Error('left')))
  const root = projectWith(t, { build: 'tail -f /dev/null & echo started; wait' })
  await t.rejects(build(root, errors, leaving.signal), /left/)
})

for (const [settings, advice] of [
  [{ app: 'dsit' }, 'app: .*did you mean dist'],
  [{ include: ['camrea.py'] }, 'include: .*did you mean camera.py'],
  [{ programs: { a: { run: 'a.ts' } } }, 'run: .*did you mean a.js'],
  [{ programs: { a: { run: 'dist/a.js' } } }, 'run: .*relative to "app"'],
  [{ programs: { a: { lyre: 'pipe -- python3 camera.py' } } }, 'lyre: .*add it to "include"'],
  [{ mocks: { onoff: 'mcok.js' } }, 'onoff: .*did you mean mock.js'],
  [{ mocks: { 'a.js': 'mock.js' } }, 'write ./a.js'],
] as const) {
  t.test(`a missing file is refused with its line: ${advice}`, async (t) => {
    const files = { 'camera.py': '', dist: { 'a.js': '', 'mock.js': '' } }
    const root = projectWith(t, { app: 'dist', ...settings }, files)
    await t.rejects(build(root), RegExp(`lyre.jsonc:2:.*${advice}`))
  })
}
