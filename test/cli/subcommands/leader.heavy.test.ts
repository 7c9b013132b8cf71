/** `lyre leader` in a simulated network. test/end-to-end/leader.slow.test.ts runs commands. */

import { chmodSync } from 'node:fs'
import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { whileLeader } from '../../../src/libraries/leaders/index.ts'
import { lyre } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_MODES } from '../../support/platform.ts'

t.test('list shows leaders, missing voters, and nodes that disagree', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const list = (...flags: string[]) => lyre(['leader', 'list', ...flags], { simulation })
  t.match(await list(), { code: 0, errors: 'none of 0 peers takes part in a role' })

  const contend = async (name: string, role: string, voters: string[]) => {
    const node = simulation.createLyre({ name, state: `/${name}` })
    const work = ({ signal }) => new Promise((end) => signal.addEventListener('abort', end))
    void whileLeader(node, role, work, { voters })
    await simulation.runUntil(node.start())
    await simulation.run(2_000)
  }

  for (const name of ['a', 'b']) await contend(name, 'pump', ['a', 'b', 'c'])
  await contend('d', 'fan', ['d', 'e', 'f'])
  // The voters need this time to elect a leader.
  await simulation.run(2_000)

  const { lines } = await list()
  t.match(lines[0], /^ROLE +LEADER +TERM +CONTENDERS +VOTERS +MISSING$/)
  t.match(lines[1], /^fan +- +- +d +d,e,f +e,f$/)
  t.match(lines[2], /^pump +[ab] +\d+ +a,b +a,b,c +c$/)
  t.match(JSON.parse((await list('--json')).text), {
    reply: 'roles',
    roles: wholeList([
      { role: 'fan', leader: null },
      { role: 'pump', leader: { name: String, term: Number }, missing: wholeList(['c']) },
    ]),
  })

  await contend('g', 'pump', ['a', 'b', 'g'])
  t.match((await list()).errors, 'pump: other --voters or another --lease on g')
})

t.test('a wrong use ends with 2, and names the flag', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  for (const [line, message] of [
    ['vote pump', /--voters a,b,c/],
    ['vote pump --voters none', /--voters none needs no voter/],
    ['vote pump --voters a,b,c --name d', /--name/],
    ['vote pump --voters a,b,c --name a', /--state/],
    ['vote pump --voters a,b,a --name a', /a twice/],
    ['vote pump --voters a --lease 5ms', /--lease.*from 1s to 1h/],
    ['run pump --voters a', /missing required argument 'command'/],
  ] as const) {
    const { code, errors } = await lyre(['leader', ...line.split(' ')], { simulation })
    t.equal(code, 2, line)
    t.match(errors, message)
  }
  const variables = { LYRE_LEADER_VOTERS: 'a, b, c', LYRE_NAME: 'd' }
  t.match((await lyre(['leader', 'vote', 'pump'], { simulation, variables })).errors, 'a, b, c')
})

t.test('a command that cannot be run is refused before any election', NEEDS_MODES, async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const folder = t.testdir({ 'pump.sh': '', 'crlf.sh': '#!/bin/sh\r\n' })
  chmodSync(`${folder}/crlf.sh`, 0o755)
  for (const command of [
    'no-such-program',
    `${folder}/crlf.sh`,
    folder,
    `${folder}/pump.sh`,
    'echo hello',
  ]) {
    const args = ['leader', 'run', 'pump', '--voters', 'a', '--', command]
    t.match(await lyre(args, { simulation }), { code: 2, errors: 'cannot be run' })
  }
})
