/** Runs the scenario and the demo of examples/greenhouse/ as a user would. */

import { spawn } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { Command, ended, run, startCommand } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

const DEMO = fileURLToPath(new URL('../../dist-examples/greenhouse/demo.js', import.meta.url))

function pathOf(name: string): string {
  return fileURLToPath(new URL(`../../examples/greenhouse/${name}`, import.meta.url))
}

t.test('the greenhouse passes its checks', async (t) => {
  const args = ['sim', pathOf('greenhouse.scenario.ts'), '--seeds', '1..2']
  // With the tsconfig.json of the checkout, tsx would load Lyre from its sources instead of the build.
  const sim = startCommand(t, args, [], { TSX_TSCONFIG_PATH: pathOf('tsconfig.json') })
  t.match(await ended(sim), { code: 0, text: /2 passed/ })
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
