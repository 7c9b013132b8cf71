/** The event `heard`. */

import t from 'tap'
import type { Lyre } from '../../../../src/index.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('a silent peer that comes back is heard once, before its messages', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  await simulation.run(2_000)

  const told: string[] = []
  for (const type of ['evasive', 'silent', 'heard', 'whisper', 'exit'] as const) {
    ada.on(type, ({ peer }: { peer: { state: string } }) => told.push(`${type} ${peer.state}`))
  }
  const stream = ada.events()
  const silence = ['evasive evasive', 'silent silent']
  const pause = async (ms: number) => {
    simulation.pause(bob)
    await simulation.run(ms)
    simulation.resume(bob)
  }

  await pause(8_000)
  await simulation.run(2_000)
  t.strictSame(told.splice(0), [...silence, 'heard entered'], 'without a message')

  await pause(8_000)
  bob.whisper(ada.uuid, 'here')
  await simulation.run(2_000)
  t.strictSame(told.splice(0), [...silence, 'heard entered', 'whisper entered'])

  await pause(35_000)
  await simulation.run(10_000)
  t.notMatch(told.join(), 'heard', 'a peer that has exited enters instead')

  await simulation.runUntil(ada.stop())
  for await (const { type } of stream) t.not(type, 'heard')
})
