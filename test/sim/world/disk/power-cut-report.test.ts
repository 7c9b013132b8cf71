/** What a power cut reports. */

import t from 'tap'
import { Simulation } from '../../../../sim/simulation.ts'

/** All that power cuts report after some work on a synced file `old`, over many seeds. */
async function lossesAfter(work) {
  const texts = new Set()
  for (let seed = 1; seed <= 40; seed++) {
    const simulation = new Simulation({ seed })
    simulation.disk('pi').writeFile('old', '0123456789')
    const { disk } = simulation.createLyre({}, { machine: 'pi' })
    simulation.observe({
      powerCut: ({ losses }) => {
        for (const { path, text } of losses) texts.add(`${path} ${text.replace(/\b\d\b/, 'N')}`)
      },
    })
    await simulation.runUntil(work(disk))
    simulation.cutPower('pi')
  }
  return [...texts].sort()
}

t.test('a power cut says how much of a file it took', async (t) => {
  t.same(await lossesAfter((disk) => disk.appendFile('old', 'abcde')), [
    '/old had other content in N of its 15 bytes, because the file was not synced',
    '/old lost the last N of its 15 bytes, because the file was not synced',
  ])
  const replaced = await lossesAfter((disk) => disk.writeFile('old', 'abcdefghijk'))
  t.ok(replaced.includes('/old lost all of its 11 bytes, because the file was not synced'))
  t.ok(replaced.some((text) => text.startsWith('/old had 10 bytes of other content')))
})

t.test('a power cut blames the folder for a lost name, rename or removal', async (t) => {
  const why = 'because its folder was not synced'
  const write = (disk) => disk.writeFile('new', 'x', { flush: true })
  t.same(await lossesAfter(write), [`/new was gone, ${why}`])
  t.same(await lossesAfter((disk) => disk.unlink('old')), [`/old was back, ${why}`])
  t.same(await lossesAfter((disk) => disk.rename('old', 'new')), [
    `/new had its former name /old again, ${why}`,
  ])
  t.same(await lossesAfter((disk) => write(disk).then(() => disk.rename('new', 'old'))), [
    `/old was the earlier file again, ${why}`,
  ])
})

t.test('a power cut also says what the earlier file has lost', async (t) => {
  const losses = await lossesAfter(async (disk) => {
    await disk.writeFile('data', 'abcdefghijk')
    await disk.sync('.')
    await disk.rename('old', 'data')
  })
  const text =
    '/data was the earlier file again, because its folder was not synced, ' +
    'and that file lost all of its 11 bytes, because the file was not synced'
  t.ok(losses.includes(text), losses.join('\n'))
})
