/** A reader with a new SD card, and the commands that were delivered to its name before. */

import t from 'tap'
import { handledIn, upTo } from '../../../../protocol/feeds/history-comparison.ts'
import { answerQuery } from '../../../../src/libraries/feeds/handled-entries.ts'
import { saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm } from './farm.ts'

type Node = Awaited<ReturnType<Farm['open']>>

const VALVE = { name: 'valve' }
const TO_VALVE = { to: 'valve' }

/** Starts the valve with a card, and lets it read all that it can. */
async function valve(farm: Farm, card: string, options = {}, readOptions = {}) {
  const reader = await farm.reader(card, options, VALVE, readOptions)
  await farm.run(8_000)
  return reader
}

async function deliver(farm: Farm, panel: Node, values: unknown[]): Promise<string[]> {
  const ids: string[] = []
  for (const value of values) ids.push(await panel.append(value, TO_VALVE))
  await farm.until(panel.feed.delivered(ids.at(-1)))
  return ids
}

/** The first card has carried out the commands 1 to 3 and is broken. The command 4 waits. */
async function breakCard(farm = new Farm()) {
  const panel = await farm.open('panel')
  const old = await valve(farm, 'card-1')
  const ids = await deliver(farm, panel, [1, 2, 3])
  await old.stop()
  await panel.append(4, TO_VALVE)
  await farm.run(1_000)
  return { farm, panel, ids }
}

t.test('each new card skips delivered commands, and counts them', async (t) => {
  const { farm, panel } = await breakCard()
  await panel.append('for all')
  const second = await valve(farm, 'card-2')
  t.same(second.values, [4, 'for all'])
  t.same(second.codes(), ['feed-already-delivered'])
  t.match(second.warnings[0].text, /skipped 3 entries/)

  await second.stop()
  await farm.until(panel.feed.forgetReader('valve'))
  await panel.append(5, TO_VALVE)
  const third = await valve(farm, 'card-3')
  t.same(third.values, ['for all', 5])
  t.match(third.warnings, wholeList([{ text: /skipped 4 entries/ }]))
})

t.test('a command that never reached the handler of the old card is not skipped', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  await panel.append(1, TO_VALVE)
  await farm.run(1_000)
  const old = await valve(farm, 'card-1', {}, { from: 'now' })
  await deliver(farm, panel, [2])
  await old.stop()
  const next = await valve(farm, 'card-2')
  t.same(next.values, [1])
  t.match(next.warnings, wholeList([{ text: /skipped 1 entry/ }]))
})

t.test('a command that a reader with memory has looked at is not skipped', async (t) => {
  const { farm, panel } = await breakCard()
  await (await valve(farm, 'laptop', { memory: true })).stop()
  await panel.stop()
  await farm.open('panel')
  t.same((await valve(farm, 'card-2')).values, [4])
})

t.test(
  'a restored card warns that it repeats commands, and a restarted one does not',
  async (t) => {
    const { farm } = await breakCard()
    const card = farm.disk('card-1')
    const image = card.paths().map((path) => [path, card.readFile(path)] as const)
    const restarted = await valve(farm, 'card-1')
    t.same([restarted.values, restarted.codes()], [[4], []])
    await restarted.stop()

    for (const [path, bytes] of image) farm.disk('card-2').writeFile(path, bytes)
    const restored = await valve(farm, 'card-2')
    t.same([restored.values, restored.codes()], [[4], ['feed-may-repeat']])
    t.match(restored.warnings[0].text, /restored from a backup/)
  },
)

t.test('the first reader of a name gets its waiting commands without a warning', async (t) => {
  const farm = new Farm()
  await farm.open('barn', { keeper: true })
  await (await farm.open('panel')).append(1, TO_VALVE)
  await farm.run(1_000)
  const first = await valve(farm, 'card-1')
  t.same([first.values, first.warnings], [[1], []])
})

for (const isAwaited of [true, false]) {
  const when = isAwaited ? 'as delivered() resolves' : 'a second after a command'
  t.test(`a power cut ${when} loses no acknowledgement`, async (t) => {
    const { farm, panel } = await breakCard()
    const old = await valve(farm, 'card-1')
    const id = await panel.append(5, TO_VALVE)
    await (isAwaited ? farm.until(panel.feed.delivered(id)) : farm.run(1_000))
    panel.cut()
    old.cut()
    await (await farm.open('panel')).append(6, TO_VALVE)
    t.same((await valve(farm, 'card-2')).values, [6])
  })
}

t.test('a new card that loses power half way goes on skipping', async (t) => {
  const { farm, panel } = await breakCard()
  const old = await valve(farm, 'card-1')
  await panel.append('slow')
  await deliver(farm, panel, [5])
  await old.stop()
  await panel.append(6, TO_VALVE)

  const next = await farm.open('card-2', {}, VALVE)
  void next.feed.read(() => new Promise(() => {}))
  await farm.run(10_000)
  next.cut()
  t.same((await valve(farm, 'card-2')).values, ['slow', 6])
})

t.test('commands wait if their only holder falls silent before it answers', async (t) => {
  const farm = new Farm()
  await farm.cron('panel', ['for all'])
  await breakCard(farm)
  const values: unknown[] = []
  const next = await farm.open('card-2', {}, VALVE)
  void next.feed.read(({ value }) => values.push(value) === 1 && farm.simulation.unplug('panel'))
  await farm.run(25_000)
  farm.simulation.plug('panel')
  await farm.until(() => values.includes(4))
  t.same(values, ['for all', 4])
})

t.test('a keeper answers for a writer that is off, which adds the rest later', async (t) => {
  const farm = new Farm()
  const barn = await farm.open('barn', { keeper: true })
  const panel = await farm.open('panel')
  const old = await valve(farm, 'card-1')
  await deliver(farm, panel, [1, 2])
  await farm.run(1_000)
  barn.cut()
  await deliver(farm, panel, [3])
  await old.stop()
  await panel.append(4, TO_VALVE)
  await panel.stop()

  await farm.open('barn', { keeper: true })
  const next = await valve(farm, 'card-2')
  t.same([next.values, next.codes()], [[], ['feed-already-delivered']])
  next.cut()
  await farm.open('panel')
  t.same((await valve(farm, 'card-2')).values, [4])
})

/** Only the keeper knows that the command 4 was delivered. All machines are off. */
async function deliverThroughKeeper(): Promise<Farm> {
  const farm = new Farm()
  const barn = await farm.open('barn', { keeper: true })
  await (await breakCard(farm)).panel.stop()
  await (await valve(farm, 'card-1')).stop()
  await barn.stop()
  return farm
}

t.test('a reader also asks the keepers of a writer', async (t) => {
  const farm = await deliverThroughKeeper()
  await farm.open('panel')
  await farm.open('barn', { keeper: true })
  t.same((await valve(farm, 'card-2')).values, [])
})

t.test('a reader names the absent keeper that may know more', async (t) => {
  const farm = await deliverThroughKeeper()
  await farm.open('panel')
  const next = await valve(farm, 'card-2')
  t.same(next.values, [4])
  t.match(next.warnings.at(-1), { code: 'feed-may-repeat', text: /no answer from barn/ })
})

t.test('if no present node knows, the reader gets all commands and warns once', async (t) => {
  const { farm, panel } = await breakCard()
  await farm.open('barn', { keeper: true })
  await farm.run(3_000)
  await panel.stop()
  const next = await valve(farm, 'card-2')
  t.same([next.values, next.codes()], [[1, 2, 3, 4], ['feed-may-repeat']])
  t.match(next.warnings[0].text, /If it is the first, all is well/)
})

t.test('an answer fits a log that has thinned the acknowledged epochs away', async (t) => {
  const epochAt = (at: number) => ({ epoch: `start ${at}`, first: at, last: at })
  const epochRanges = [1, 5_000].map(epochAt)
  const store = {
    logs: () => [{ origin: 'cron', epochRanges }],
    epochRangeAt: async (_: string, at: number) => epochAt(at),
  }
  const handledWith = async (tip: object) => {
    const branchPositions = [{ epochRanges: [epochAt(1), tip], ranges: upTo(200), passed: [] }]
    const peerStates = { acks: { of: () => [{ branchPositions }] } }
    const answer = await answerQuery({ store, peerStates }, { origin: 'cron', ...VALVE })
    return handledIn(answer.branchPositions, epochRanges)
  }
  t.same(await handledWith(epochAt(200)), upTo(200))
  t.same(await handledWith({ ...epochAt(200), epoch: 'of a clone' }), upTo(1))
})

t.test('two readers of one name both get later commands, also after a blackout', async (t) => {
  const { farm, panel } = await breakCard()
  const first = await valve(farm, 'card-1')
  const second = await valve(farm, 'card-2')
  await deliver(farm, panel, [5])
  await farm.run(1_000)
  second.cut()
  await deliver(farm, panel, [6])
  panel.cut()
  await farm.open('panel')
  t.same(first.values, [4, 5, 6])
  t.same(second.values, [5])
  t.same((await valve(farm, 'card-2')).values, [6])
})

t.test('the card of another device skips the delivered commands of its new name', async (t) => {
  const { farm } = await breakCard()
  const pump = await farm.reader('pump')
  await farm.run(3_000)
  await pump.stop()
  t.same((await valve(farm, 'pump')).values, [4])
})

t.test('memory, peek, from and saveFeed() also read delivered commands', async (t) => {
  const { farm, ids } = await breakCard()
  t.same((await valve(farm, 'a', { memory: true })).values, [1, 2, 3, 4])
  t.same((await valve(farm, 'b', {}, { peek: true })).values, [1, 2, 3, 4])
  t.same((await valve(farm, 'c', {}, { from: ids[1] })).values, [2, 3, 4])

  farm.simulation.unplug('panel')
  await (await valve(farm, 'd', {}, { from: 'start' })).stop()
  farm.simulation.plug('panel')
  t.same((await valve(farm, 'd')).values, [1, 2, 3, 4], 'a rewind outlasts a restart')

  const { lyre, feed } = await farm.open('e', {}, VALVE)
  await farm.until(saveFeed(lyre, feed, { to: '/saved', idleMs: 1_000 }))
  const text = Buffer.from(farm.disk('e').readFile('/saved/00000001.ndjson')).toString()
  t.equal(text.trim().split('\n').length, 4)
})
