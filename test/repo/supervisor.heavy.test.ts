/** Runs the planted tests of test/fixtures/planted/ as .taprc runs a file. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import t, { type Test } from 'tap'
import { Heard } from '../support/heard.ts'

const ROOT = new URL('../..', import.meta.url)
const FLAGS = readFileSync(new URL('.taprc', ROOT), 'utf8').match(/--import=\S+/g) ?? []

/** `closed` needs the end of all processes that hold its output, and the planted children do. */
function plant(t: Test, name: string) {
  const args = [...FLAGS, `test/fixtures/planted/${name}.ts`]
  // tap's variables would filter the planted tests, or end them at the first failure.
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('TAP'))
  const env = { ...Object.fromEntries(variables), TAP_TYPE_STRIP_ONLY: '1', TAP_TIMEOUT: '300' }
  const child = spawn(process.execPath, args, { cwd: ROOT, env })
  t.teardown(() => child.kill('SIGKILL'))
  const [output, errors] = [child.stdout, child.stderr].map((input) => {
    const lines = new Heard<string>()
    createInterface({ input }).on('line', (line) => lines.add(line))
    return lines
  })
  return { child, output, errors, closed: once(child, 'close') }
}

t.test('a file with tests that end badly', async (t) => {
  const { output, errors, closed } = plant(t, 'endings')
  t.same(await closed, [1, null], 'the process fails, and ends with all that it has left running')
  const said = errors.items.join('\n')
  const results = (verdict: string) =>
    output.items.flatMap(
      (line) => new RegExp(`^ *${verdict} \\d+ - (.+) # time`).exec(line)?.[1] ?? [],
    )

  t.test('a folder is removed after the end of what its test has started', async (t) => {
    for (const folder of ['testdir', 'newFolder']) {
      t.match(said, `the writer of ${folder} ended with 0`)
      t.ok(results('ok').includes(`finds the ${folder} removed`))
    }
  })

  t.test('a test that leaves something running fails by its name, and no other does', async (t) => {
    const leaks = ['server', 'socket', 'child', 'thread', 'watcher', 'timer']
    const failed = [...leaks.map((leak) => `leaves a ${leak}`), 'in parallel', 'has bad teardowns']
    t.same(results('not ok').slice(0, failed.length), failed)
    t.match(
      said,
      /leaves a child: it left something running\n +a child process\n +at .*endings\.ts/,
    )
  })

  t.test('an uncaught error fails the test that has caused it, and no other', async (t) => {
    const failed = ['has bad teardowns', 'throws', 'rejects', 'beside each other']
    t.same(results('not ok').slice(-failed.length), failed)
    t.match(said, /throws: .*thrown/)
    t.match(said, /rejects: .*rejected/)
  })

  t.test('a teardown that throws or hangs stops neither the others nor later tests', async (t) => {
    t.match(said, /Error: broken.*did not end within 1 ms.*the last teardown ran/s)
    t.equal(results('ok').at(-1), 'comes last')
  })
})

t.test('a test that hangs fails by its name at the time limit, and the process ends', async (t) => {
  const { errors, closed } = plant(t, 'hanging')
  t.same(await closed, [1, null])
  t.match(errors.items.join('\n'), /^FAILED \S+ hangs: the time limit/m)
})

t.test('a failure is printed at once, and a killed process leaves no descendants', async (t) => {
  const { child, errors, closed } = plant(t, 'blocking')
  const failure = await errors.next('the failure', (line) => line.startsWith('FAILED'))
  t.match(failure, /blocking\.ts:\d+ blocks: one is two$/)
  // tap ends a blocked process in this way.
  child.kill('SIGKILL')
  await t.resolves(closed)
})
