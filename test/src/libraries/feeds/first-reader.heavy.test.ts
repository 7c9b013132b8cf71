/** What a feed keeps while it knows no reader. */

import t from 'tap'
import { skipDigest } from '../../../support/digest.ts'
import { Farm } from './farm.ts'

const MIB = 2 ** 20
const photos = (count) => Array(count).fill(new Uint8Array(250_000))

function farmWithDisk(bytesMax = 32_000 * MIB) {
  const farm = new Farm()
  farm.disk('trap').bytesMax = bytesMax
  return farm
}

async function look(farm, options = {}) {
  const guest = await farm.reader('guest', options, {}, { peek: true, from: 'now' })
  await farm.run(1_000)
  await guest.stop()
}

t.test('a feed keeps and reports its entries until a reader comes, despite a look', async (t) => {
  skipDigest(t)
  const farm = farmWithDisk()
  const trap = await farm.open('trap')
  await trap.appendEach(photos(190))
  await farm.run(2_000)
  t.same(trap.codes(), [])
  await trap.appendEach(photos(100))
  await farm.run(2_000)
  t.match(trap.warnings, {
    length: 1,
    0: { code: 'feed-behind', text: /knows no reader/ },
  })

  await look(farm, { memory: true })
  await trap.appendEach(photos(10))
  const laptop = await farm.reader('laptop')
  await laptop.has(300)
  t.same(laptop.gaps, [])
})

for (const [visitor, visit] of Object.entries({
  'a look': (farm) => look(farm),
  'a keeper': async (farm) => (await farm.open('nas', { keeper: true })).stop(),
  'a reader that is forgotten': async (farm, { feed }) => {
    await (await farm.reader('guest')).stop()
    await farm.until(feed.forgetReader('guest'))
  },
})) {
  t.test(`after ${visitor}, a feed still keeps more than 64 MiB`, async (t) => {
    skipDigest(t)
    const farm = farmWithDisk()
    const trap = await farm.open('trap')
    await visit(farm, trap)
    await trap.appendEach(photos(280))
    t.equal(trap.feed.status().entries, 280)
  })
}

t.test('a connected reader with memory lets a feed go on with a small disk', async (t) => {
  skipDigest(t)
  const farm = farmWithDisk(100 * MIB)
  const trap = await farm.open('trap')
  const display = await farm.reader('display', { memory: true })
  for (let round = 1; round <= 9; round++) {
    await trap.appendEach(photos(50))
    await display.has(50 * round)
  }
  await farm.run(2_000)
  t.same([display.values.length, trap.lyre.problems()], [450, []])
})
