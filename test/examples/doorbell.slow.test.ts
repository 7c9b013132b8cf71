/**
 * Follows the numbered path of the guide as a reader does: saves the files of each page, compiles
 * them, and runs them. The result has to be examples/doorbell/.
 */

import { execFile, spawn } from 'node:child_process'
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t, { type Test } from 'tap'
import { Child } from '../support/child.ts'
import { startCommand } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const TSC = join(ROOT, 'node_modules/typescript/bin/tsc')

t.setTimeout(600_000)
// The folder lies in this checkout, so the programs find it by the name `lyre`.
const cwd = t.testdir({ src: {} })
const port = String(await freePort())
const env = { ...process.env, NODE_OPTIONS: '', LYRE_PORT: port }

function read(...path: string[]): string {
  return readFileSync(join(...path), 'utf8')
}

/** Saves or extends each file that a page shows, and compiles the app. */
async function follow(name: string): Promise<void> {
  const page = read(ROOT, `docs/guide/${name}.md`)
  const [, settings] = /^```json\n(\{\n {2}"compilerOptions".*?)^```$/ms.exec(page) ?? []
  if (settings !== undefined) writeFileSync(join(cwd, 'tsconfig.json'), settings)
  for (const [, code] of page.matchAll(/^```typescript\n(.*?)^```$/gms)) {
    const [firstLine, isAddition, path] = /^\/\/ (Add to )?(src\/\S+)\n/.exec(code)
    if (isAddition) appendFileSync(join(cwd, path), code.slice(firstLine.length))
    else writeFileSync(join(cwd, path), code)
  }
  await promisify(execFile)(process.execPath, [TSC], { cwd, env })
}

function start(t: Test, program: string, ...args: string[]): Child {
  const command = ['--import', 'tsx', `src/${program}.ts`, ...args]
  const started = spawn(process.execPath, command, { cwd, env })
  const child = new Child(started)
  t.teardown(async () => {
    started.kill('SIGKILL')
    await child.exited
  })
  return child
}

function prints(child: Child, part: string): Promise<{ text: string }> {
  return child.heard.next(part, ({ text }) => text?.includes(part))
}

/** Starts the bell after the controller, which listens to it. */
async function startBell(t: Test, controller: Child): Promise<Child> {
  await prints(controller, 'ready')
  const bell = start(t, 'bell')
  await prints(bell, 'press Enter')
  return bell
}

/** The controller prints a line for each ring, and a value may reach it after the first ones. */
async function ringUntil(bell: Child, controller: Child, line: string): Promise<void> {
  do bell.type('')
  while ((await prints(controller, 'it is ')).text !== line)
}

t.test('the chime hears the bell', async (t) => {
  await follow('getting-started')
  const chime = start(t, 'chime')
  await prints(chime, 'ready')
  const bell = start(t, 'bell')
  await prints(bell, 'press Enter')
  bell.type('')
  await prints(chime, 'ding dong at the front door')

  bell.end()
  t.equal(await bell.exited, 0)
  t.equal(bell.errors + chime.errors, '')
})

t.test('the switch gets the reply of the lamp', async (t) => {
  await follow('services')
  const lamp = start(t, 'lamp')
  const caller = start(t, 'switch', 'on')
  await Promise.all([prints(caller, 'the lamp is on'), prints(lamp, 'the lamp is on')])
  t.equal(await caller.exited, 0)
  t.equal(caller.errors + lamp.errors, '')

  const call = ['call', 'lamp.set', 'false', '--interface', '127.0.0.1', '--port', port]
  t.equal(await startCommand(t, call).exited, 0)
  await prints(lamp, 'the lamp is off')
})

t.test('a ring switches the lamp on when the sensor reports no daylight', async (t) => {
  await follow('values')
  const lamp = start(t, 'lamp')
  const sensor = start(t, 'daylight', '800')
  const controller = start(t, 'controller')
  const bell = await startBell(t, controller)
  await ringUntil(bell, controller, 'it is bright enough')

  sensor.kill('SIGINT')
  await ringUntil(bell, controller, 'it is dark')
  await t.resolves(prints(lamp, 'the lamp is on'))
})

t.test('the controller keeps a changed setting across a restart', async (t) => {
  await follow('maps')
  start(t, 'lamp')
  start(t, 'daylight', '10')
  const first = start(t, 'controller')
  await prints(first, 'ready')
  const set = 'map set settings darkBelowLux 5 --confirm controller --interface 127.0.0.1'
  t.equal(await startCommand(t, [...set.split(' '), '--port', port]).exited, 0)
  first.kill('SIGINT')
  await first.exited

  const second = start(t, 'controller')
  await t.resolves(ringUntil(await startBell(t, second), second, 'it is bright enough'))
})

t.test('the history gets the rings from before its start', async (t) => {
  await follow('feeds')
  const bell = start(t, 'bell')
  await prints(bell, 'press Enter')
  bell.type('')
  await prints(bell, 'saved')
  const history = start(t, 'history')
  await prints(history, 'a visitor at the front door')

  const append = ['feed', 'append', 'rings', '{"door":"back"}', '--state', join(cwd, 'state/shell')]
  t.equal(await startCommand(t, [...append, '--interface', '127.0.0.1', '--port', port]).exited, 0)
  await t.resolves(prints(history, 'a visitor at the back door'))
})

t.test('the test of the app passes, also as compiled JavaScript', async (t) => {
  await follow('simulation')
  for (const args of [
    ['--import', 'tsx', '--test', 'src/porch-light.test.ts'],
    ['--test', 'dist/porch-light.test.js'],
  ]) {
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd, env })
    t.match(stdout, 'pass 1')
  }
})

t.test('the pages have built examples/doorbell/', async (t) => {
  const filesOf = (folder: string) =>
    ['tsconfig.json', ...readdirSync(join(folder, 'src')).map((name) => `src/${name}`)]
      .toSorted()
      .map((path) => [path, read(folder, path)])
  t.same(filesOf(cwd), filesOf(join(ROOT, 'examples/doorbell')))
})
