/** Commands on and beside laptops whose firewalls drop inbound traffic. */

import t, { type Test } from 'tap'
import { hintsOf } from '../../../cli/shared/event-formatter.ts'
import { ChatStatus } from '../../../cli/subcommands/chat/status.ts'
import { UnreachedMembers } from '../../../cli/subcommands/chat/unreached-members.ts'
import type { Lyre, LyreOptions } from '../../../src/index.ts'
import { asPerson, asVisitor } from '../../../src/visitors/visitor-headers.ts'
import { lyre } from '../../support/command.ts'
import { startDoors } from '../../support/fleet.ts'

async function start(t: Test) {
  const { simulation, doors } = await startDoors(t, 2)
  const createLyre = simulation.createLyre.bind(simulation)

  const run = async (words: string) => {
    const begunAt = simulation.now
    const ended = await lyre(words.split(' '), { simulation })
    return { ...ended, tookMs: simulation.now - begunAt }
  }

  /** Starts a node to which no later node gets through. */
  const startLaptop = async (options: LyreOptions, blocked: Lyre[] = []): Promise<Lyre> => {
    const laptop = createLyre(options)
    const oneWay = blocked.length > 0
    if (oneWay) simulation.partition([blocked, [laptop]], { oneWay })
    simulation.createLyre = (later) => {
      const node = createLyre(later)
      simulation.partition([[node], [laptop]], { oneWay })
      return node
    }
    await simulation.runUntil(laptop.start())
    await simulation.run(12_000)
    return laptop
  }
  return { simulation, doors, run, startLaptop }
}

t.test('a laptop that no node can reach delays no command of other machines', async (t) => {
  const { simulation, doors, run, startLaptop } = await start(t)
  await startLaptop(asVisitor({}, true), doors)
  const times: number[] = []
  for (let round = 0; round < 12; round++) {
    for (const words of ['call door.lock --all', 'send --group DOORS hi']) {
      const { code, errors, tookMs } = await run(words)
      t.same([code, errors], [0, ''])
      times.push(Math.round(tookMs))
      await simulation.run(2_500)
    }
  }
  t.ok(Math.max(...times) < 500, `they took ${times} ms`)
})

t.test('status names the firewall if it cannot connect to a program', async (t) => {
  const { run, startLaptop } = await start(t)
  await startLaptop({ name: 'panel' })
  const { code, errors } = await run('status')
  t.equal(code, 1)
  t.match(errors, /no answer from panel\n.*firewall/)
  t.notMatch(errors, /--wait/)
})

t.test('status blames no firewall for a program that is blocked', async (t) => {
  const { doors, run, startLaptop } = await start(t)
  doors[0].report('program-blocked', 'app.service is blocked', { subject: 'panel' })
  await startLaptop({ name: 'panel' })
  t.match(await run('status'), { code: 1, errors: /no answer from panel\n$/ })
})

t.test('the command of another laptop does not fail status, or use up --wait', async (t) => {
  for (const isChat of [false, true]) {
    const { run, startLaptop } = await start(t)
    const laptop = await startLaptop(isChat ? { name: 'cy' } : asVisitor({ name: 'cy' }))
    if (isChat) new ChatStatus(laptop, { topic: () => {}, away: () => {} }).enter(laptop)
    const { code, errors, tookMs } = await run('status --wait 30s')
    t.equal(code, 0)
    t.match(errors, /left out.*firewall/s)
    t.ok(tookMs < (isChat ? 15_000 : 3_000), `it took ${tookMs} ms`)
  }
})

for (const fault of ['partition', 'kill']) {
  t.test(`a chat does not fail status at any time after a ${fault}`, async (t) => {
    for (const afterMs of [0, 3_000, 8_000, 20_000, 45_000]) {
      const { simulation, run } = await start(t)
      const tom = simulation.createLyre(asPerson({ name: 'tom', state: '/tom' }))
      new ChatStatus(tom, { topic: () => {}, away: () => {} }).enter(tom)
      await simulation.runUntil(tom.start())
      await simulation.run(12_000)
      if (fault === 'kill') simulation.crash(tom, { by: 'kill' })
      else simulation.partition([[tom]])
      await simulation.run(afterMs)
      t.has(await run('status'), { code: 0 }, `after ${afterMs} ms`)
    }
  })
}

t.test('call --all names a node that its peers miss, without a wait', async (t) => {
  const { simulation, run } = await start(t)
  const gate = simulation.createLyre({ name: 'gate', state: '/gate' })
  await simulation.runUntil(gate.start())
  await simulation.run(3_000)
  simulation.partition([[gate]])
  await simulation.run(45_000)
  const { code, errors, tookMs } = await run('call door.lock --all')
  t.equal(code, 0)
  t.match(errors, /^lyre: gate is missing, .*\n$/)
  t.ok(tookMs < 2_500, `it took ${tookMs} ms`)
})

t.test('a chat says once who does not get its lines, and why', async (t) => {
  const { simulation, startLaptop } = await start(t)
  const cy = await startLaptop({ name: 'cy' })
  cy.join('CHAT')
  const ada = simulation.createLyre({ name: 'ada' })
  await simulation.runUntil(ada.start())
  const notices: string[] = []
  const unreached = new UnreachedMembers((line) => notices.push(line))

  for (let count = 0; count < 2; count++) {
    await simulation.runUntil(unreached.handleLine(ada, 'CHAT'))
    await simulation.run(11_000)
  }
  t.match(notices.join('\n'), /^you and cy do not get each other's lines in CHAT: .*firewall.*$/)
  t.same([unreached.skipped, unreached.nameIn('cy plan.txt')], [['cy'], 'cy'])
})

t.test('advice about blocked beacons ends once other machines are found', async (t) => {
  const { simulation } = await start(t)
  const laptop = simulation.createLyre({})
  await simulation.runUntil(laptop.start())
  await simulation.run(5_000)
  const diagnostics = laptop.diagnostics()
  const evidence = { ...diagnostics, beacon: { ...diagnostics.beacon, networks: {} } }
  t.match(hintsOf({ ...evidence, peers: [] }).join(), 'its own beacons')
  t.same(hintsOf(evidence), [])
})
