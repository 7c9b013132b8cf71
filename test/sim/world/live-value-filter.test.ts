/** Live values in the history of a simulation. */

import t from 'tap'
import { MessageTracer } from '../../../sim/checker/message-tracer.ts'
import { RecentHistory } from '../../../sim/checker/recent-history.ts'
import { Simulation } from '../../../sim/index.ts'

/** One node sets a value, whispers, and takes the value back. */
async function exchange(simulation) {
  const ada = simulation.createLyre()
  const bob = simulation.createLyre()
  bob.values()
  ada.set('level', 7)
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(2_000)
  ada.whisper(bob.uuid, 'hello')
  await simulation.run(100)
  ada.set('level', undefined)
  await simulation.run(100)
}

t.test('observe() reports live values as values, and only real whispers as whispers', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const seen = []
  const note = (who, { type, key, value }) => {
    if (type === 'value' || type === 'whisper') seen.push([who, type, key, value].join(' ').trim())
  }
  simulation.observe({
    action: ({ action }) => note('action', action),
    event: ({ event }) => note('event', event),
  })
  await exchange(simulation)
  t.same(seen, [
    'action value level 7',
    'event value level 7',
    'action whisper',
    'event whisper',
    'action value level',
    'event value level',
  ])
})

for (const fidelity of ['wire', 'message'] as const) {
  t.test(`a trace has live values as values, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 1, fidelity })
    const lines = []
    const journal = new RecentHistory((line) => lines.push(JSON.parse(line)))
    simulation.observe(journal)
    simulation.observe(new MessageTracer(journal))
    await exchange(simulation)
    const kindsOf = (command) => lines.filter(({ cmd }) => cmd === command).map(({ kind }) => kind)
    t.same(kindsOf('whisper'), ['action', 'written', 'delivered', 'event'])
    t.same(kindsOf('value').slice(-4), ['action', 'written', 'delivered', 'event'])
    t.match(lines.at(-1), { kind: 'event', cmd: 'value', text: 'level' })
  })
}
