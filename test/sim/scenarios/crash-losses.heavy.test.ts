/** What a story says about the programs that died before a failure. */

import t from 'tap'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, play } from '../../support/scenarios.ts'

const lock = defineService('lock')

/** The story of a run that fails when ada starts again. */
async function storyAfter(by, main, seed = 1) {
  const define = ({ program, always }) => {
    program('bob', ({ lyre }) => serve(lyre, lock, { open: () => new Promise(() => {}) }))
    const { copies } = program('ada', (context) => context.restarts === 0 && main(context), {
      node: { state: 'state' },
    })
    always('ada lives', () => copies[0].restarts === 0)
  }
  const verdict = await play(define, [fault(by, 5_000, 100)], { seed })
  return storyOf({ type: 'ended', verdict }).slice(3)
}

/** Too late for any call of a disk. */
const atLast = (lyre, act) => lyre.clock.schedule(4_999.99 - lyre.clock.now(), act)

t.test('a story says which file a power cut has harmed, and leaves out a synced one', async (t) => {
  const main = async ({ disk }) => {
    await disk.writeFile('audit.log', 'safe', { flush: true })
    await disk.writeFile('cards.json', '', { flush: true })
    await disk.sync('.')
    await disk.appendFile('cards.json', '[1,2]')
  }
  let lines = []
  for (let seed = 1; seed < 20 && lines.length === 0; seed++) {
    lines = await storyAfter('power', main, seed)
  }
  t.match(
    lines,
    wholeList([/^ {2}when ada lost power at 5\.0 s:$/, /^ {4}\/cards\.json .*was not synced$/]),
  )
  t.equal(lines.length, 2)
  t.same(await storyAfter('kill', main), [])
})

t.test('a story names the appends and calls that were not awaited, with their lines', async (t) => {
  const lines = await storyAfter('kill', async ({ lyre, disk }) => {
    await lyre.start()
    const feed = await openFeed(lyre, 'sales')
    const map = await openMap(lyre, 'cards')
    const file = await disk.open('audit.log', 'a')
    void feed.append('finished long ago')

    atLast(lyre, () => {
      void feed.append('sale')
      use(lyre, lock)
        .open()
        .catch(() => {})
      void map.set('ada', true)
      void disk.appendFile('notes', 'x')
      void file.appendFile('x')
    })
  })

  t.same(
    lines.map((line) =>
      line.replace(/ at \S+crash-losses\.heavy\.test\.ts:\d+:\d+/, ' HERE').trim(),
    ),
    [
      'when ada was killed at 5.0 s:',
      ...[
        'append() to the feed sales',
        'the call lock.open()',
        'set(ada) of the map cards',
        'appendFile(notes)',
        'appendFile(audit.log)',
      ].map((what) => `${what} HERE was not awaited, and had not finished`),
    ],
  )
})

t.test('a story does not blame a call that the program waited for', async (t) => {
  const lines = await storyAfter('kill', ({ lyre }) => {
    const door = use(lyre, lock)
    atLast(lyre, async () => await door.open().catch(() => {}))
    atLast(lyre, async () => await door.open())
    atLast(lyre, async () => {
      for await (const _ of door.open());
    })
  })
  t.equal(lines.filter((line) => /lock\.open\(\) at \S+ had not finished$/.test(line)).length, 3)
})

t.test("a story names the program's files in the state folder, but not Lyre's", async (t) => {
  const main = async ({ lyre, disk }) => {
    await lyre.start()
    const feed = await openFeed(lyre, 'sales')
    void feed.read(() => {})
    setInterval(() => feed.append('sale'), 333)
    setInterval(() => disk.appendFile('state/notes', 'x'), 333)
  }
  const lines = []
  for (let seed = 1; seed <= 5; seed++) lines.push(...(await storyAfter('power', main, seed)))
  const lost = lines.filter((line) => line.includes('not synced'))
  t.same([...new Set(lost.map((line) => line.trim().split(' ')[0]))], ['/state/notes'])
})
