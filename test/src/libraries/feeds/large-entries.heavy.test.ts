/** A feed frees the buffers of large batches, on a Node.js that can. */

import t from 'tap'
import { Farm } from './farm.ts'

for (const memory of [false, true]) {
  t.test(`large entries stay whole for each reader, with memory ${memory}`, async (t) => {
    const farm = new Farm()
    const sizes = [20_000, 70_000, 200_000, 70_000]
    const values = sizes.map((size, index) => new Uint8Array(size).fill(index + 1))
    const sensor = await farm.reader('sensor', { memory })
    await sensor.appendEach(values.slice(0, 3))
    const keeper = await farm.reader('keeper', { keeper: true })
    await keeper.has(3)
    await sensor.append(values[3])
    await sensor.fetched()
    await farm.run(1_000)
    await sensor.stop()

    const late = await farm.reader()
    await late.has(4)
    for (const { values: read } of [sensor, keeper, late]) {
      t.same(
        read.map(({ length }) => length),
        sizes,
      )
      t.ok(Buffer.concat(read).equals(Buffer.concat(values)))
    }
  })
}

t.test('appends beyond 100,000 at once are refused, and later ones are stored', async (t) => {
  const farm = new Farm()
  const { feed, append } = await farm.open('importer')
  const appends = Array.from({ length: 100_001 }, (_, row) => feed.append(row))
  await t.rejects(appends.pop(), { name: 'UsageError', message: /smaller groups/ })
  await farm.until(Promise.all(appends))
  await append('later')
  t.equal(feed.status().entries, 100_001)
})
