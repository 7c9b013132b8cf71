/** Runs the scenario and the demo of examples/greenhouse/ as a user would. */

import { spawn } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { Command, run } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

const DEMO = fileURLToPath(new URL('../../dist-examples/greenhouse/demo.js', import.meta.url))

function pathOf(name: string): string {
  return fileURLToPath(new URL(`../../examples/greenhouse/${name}`, import.meta.url))
}

t.test('the greenhouse passes its checks', async (t) => {
  const ended = await run(t, 'sim', pathOf('greenhouse.scenario.ts'), '--seeds', '1..2')
  t.match(ended, { code: 0, text: /2 passed/ })
  t.notMatch(ended.text, 'callContext()', 'the programs have one copy of Lyre')
})

t.test('the demo runs sealed, obeys its hints, and leaves nothing', NEEDS_SIGNALS, async (t) => {
  const [TMPDIR, port] = [t.testdir(), String(await freePort())]
  // It has to ignore the variables of its user.
  const env = { TMPDIR, LYRE_OPEN: '1', LYRE_STATE: TMPDIR }
  const args = [DEMO, '--port', port, '--listen', '0']
  const demo = new Command(spawn(process.execPath, args, { env }))
  t.teardown(() => demo.process.kill())
  const [, url] = (await demo.next('Open http')).trim().split(' ')
  t.equal((await fetch(url)).status, 200)
  const [, call, key] = /npx lyre (.*) "(.*)"$/.exec(await demo.next('npx lyre call'))
  const [leader] = (await demo.next('leads in term')).split(' ')
  demo.type(leader)
  await demo.next(`${leader} is killed`)
  t.match(await run(t, ...call.split(' '), key), { code: 0 })
  await demo.next('the pump is on')
  demo.process.kill('SIGINT')
  // The programs share its output, so this also waits for their end.
  t.equal(await demo.exited, 0)
  t.same(readdirSync(TMPDIR), [])
})
