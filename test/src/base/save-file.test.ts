/** saveFile() on a simulated machine. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { saveFile } from '../../../src/index.ts'

function createMachine(seed = 1) {
  const simulation = new Simulation({ seed })
  const { disk } = simulation.createLyre({}, { machine: 'pi' })
  const save = (path, text) => simulation.runUntil(saveFile(disk, path, text))
  return { simulation, disk, save, card: simulation.disk('pi') }
}

t.test(
  'a power cut leaves a whole content, and never one before the last that was saved',
  async (t) => {
    const seen = new Set()
    for (let ms = 0; ms < 60; ms += 2) {
      const { simulation, disk, save, card } = createMachine(ms + 1)
      await save('/target', 'first')
      let isSaved = false
      void saveFile(disk, '/target', 'second').then(() => {
        isSaved = true
      })
      await simulation.run(ms)
      simulation.cutPower('pi')
      seen.add(`${isSaved} ${card.readFile('/target', 'utf8')}`)
    }
    seen.delete('false second')
    t.same([...seen].sort(), ['false first', 'true second'])
  },
)

t.test('calls run in their order, and one that fails leaves the old content', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  const texts = ['a long one', 'b', 'c']
  await simulation.runUntil(Promise.all(texts.map((text) => saveFile(disk, '/target', text))))
  card.isFull = true
  await t.rejects(save('/target', 'd'), { code: 'ENOSPC' })
  t.same([card.paths(), card.readFile('/target', 'utf8')], [['/target'], 'c'])
  card.isFull = false
  await t.resolves(save('/target', 'e'))
})

t.test('a link and the mode of its file stay', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  await simulation.runUntil(disk.writeFile('/target', 'old', { mode: 0o640 }))
  await simulation.runUntil(disk.symlink('/target', '/link'))
  await save('/link', 'new')
  const { mode } = await simulation.runUntil(disk.stat('/target'))
  t.same([card.readFile('/target', 'utf8'), mode & 0o777], ['new', 0o640])
})
