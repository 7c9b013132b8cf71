/** What a program sends around a block arrives, although its peers have forgotten it. */

import { once } from 'node:events'
import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { text } from '../../../src/index.ts'

async function begin(t, fidelity = 'wire') {
  const simulation = new Simulation({ seed: 1, fidelity })
  t.teardown(() => simulation.stop())
  const backup = simulation.createLyre()
  const monitor = simulation.createLyre({ name: 'monitor' })
  monitor.join('BACKUPS')
  await Promise.all([backup.start(), monitor.start()])
  const heard = []
  const codes = []
  for (const type of ['shout', 'whisper'])
    monitor.on(type, ({ content }) => heard.push(text(content)))
  monitor.on('exit', ({ cause }) => heard.push(cause))
  backup.on('warning', ({ code }) => codes.push(code))
  await simulation.run(3_000)

  /** `next` runs right after the block, before the node has read anything. */
  const block = async (ms, next, by = 'stop') => {
    simulation.pause(backup, { by })
    await simulation.run(ms)
    simulation.resume(backup)
    return simulation.runUntil(Promise.resolve(next()))
  }
  return { simulation, backup, monitor, heard, codes, block }
}

t.test('a shout, a whisper and a stop after a block of 35 s arrive in order', async (t) => {
  const { simulation, backup, heard, codes, block } = await begin(t)
  const counts = await block(35_000, async () => {
    const counts = [backup.shout('BACKUPS', 'done'), backup.whisper('monitor', 'bye')]
    await backup.stop()
    return counts
  })
  await simulation.run(1_000)
  t.strictSame([counts, heard, codes], [[1, 1], ['expired', 'done', 'bye', 'goodbye'], []])
})

t.test('a warning names the peer that has left during the block', async (t) => {
  const { simulation, backup, monitor, codes, block } = await begin(t)
  const warned = once(backup, 'warning')
  simulation.schedule(33_000, () => void monitor.stop())
  await block(35_000, () => backup.shout('BACKUPS', 'done'))
  await simulation.run(11_000)
  t.strictSame(codes, ['work-unsent'])
  t.match((await warned)[0].text, /^1 message has missed monitor, which left/)
})

t.test('after a short block, a message does not wait for a silent peer', async (t) => {
  const { simulation, backup, heard, block } = await begin(t)
  const other = simulation.createLyre()
  await other.start()
  await simulation.run(3_000)
  simulation.crash(other)
  await block(10_000, () => backup.shout('BACKUPS', 'done'))
  await simulation.run(100)
  t.strictSame(heard, ['done'])
})

for (const fidelity of ['wire', 'message']) {
  t.test(
    `messages from just before a block arrive first, as ${fidelity} (harmony.md 4.18)`,
    async (t) => {
      const { simulation, backup, heard, codes, block } = await begin(t, fidelity)
      backup.on('exit', ({ lost }) => codes.push(lost))
      const begins = Array.from({ length: 8 }, (_, index) => `begins ${index}`)
      for (const line of begins) backup.shout('BACKUPS', line)
      backup.whisper('monitor', 'for you')
      await block(35_000, () => backup.shout('BACKUPS', 'ends'))
      await simulation.run(3_000)
      t.strictSame([heard, codes], [['expired', ...begins, 'for you', 'ends'], [0]])
    },
  )
}

t.test('such a message arrives once if the peer still knows the node', async (t) => {
  const { simulation, backup, heard, block } = await begin(t)
  backup.shout('BACKUPS', 'begins')
  await block(28_000, () => backup.shout('BACKUPS', 'ends'))
  await simulation.run(3_000)
  t.strictSame(heard, ['begins', 'ends'])
})

t.test('a stop right after the block delivers such a message', async (t) => {
  const { simulation, backup, heard, codes, block } = await begin(t)
  backup.shout('BACKUPS', 'begins')
  await block(35_000, () => backup.stop())
  await simulation.run(1_000)
  t.strictSame([heard, codes], [['expired', 'begins', 'goodbye'], []])
})

t.test('a shout after a sleep of the machine waits for the peers too', async (t) => {
  const { simulation, backup, heard, block } = await begin(t)
  await block(3_600_000, () => backup.shout('BACKUPS', 'awake'), 'suspend')
  await simulation.run(3_000)
  t.strictSame(heard, ['expired', 'awake'])
})
