/** The order of versions, releases, and the values of machines. */

import t from 'tap'
import { readAncestry, replaces, supersede } from '../../../protocol/files/ancestry.ts'
import { readOffer, writeOffer } from '../../../protocol/files/files.ts'
import {
  asksForPackages,
  groupOfMachine,
  machineKey,
  packagesKey,
  readMachine,
} from '../../../protocol/files/machine-status.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { readRelease } from '../../../protocol/files/releases.ts'
import { VersionCatalog } from '../../../protocol/files/version-catalog.ts'

const idOf = (number) => number.toString(16).padStart(2, '0').repeat(32)
const SIZE = { files: 1, bytes: 1, pieces: 1 }
const offerOf = (number, at, more = {}) => ({
  ...{ id: idOf(number), at, name: 'app', from: 'ada', source: false, full: false, held: 1 },
  ...{ ...SIZE, ...more },
})
const MARK = 'a'.repeat(16)
const releaseAt = (stage) => ({ mark: MARK, data: ['app/data/'], probationMs: 5, stage })

t.test(
  'a version replaces those that it names, whatever the clocks say (releases.md 2.2 and 2.4)',
  async (t) => {
    const one = supersede(offerOf(1, 1_000), [])
    const two = supersede(offerOf(2, 5), [one])
    const back = supersede(offerOf(1, 0), [two])
    const beside = supersede(offerOf(3, 9_000), [one])
    t.same([two.at, back.at], [1_001, 1_002])
    t.same([replaces(two, one), replaces(back, two), replaces(back, one)], [true, true, true])
    t.same(
      [replaces(two, back), replaces(beside, two), replaces(two, beside)],
      [false, false, false],
    )
    t.notOk(replaces({ ...one, at: 9_000 }, two), 'a later date alone')
  },
)

t.test(
  'without an ancestry the date decides, but brings nothing back (releases.md 2.3)',
  async (t) => {
    const two = supersede(offerOf(2, 0), [offerOf(9, 1_000, { plain: { id: idOf(1) } })])
    t.same([replaces(two, offerOf(3, 500)), replaces(offerOf(3, 2_000), two)], [true, true])
    t.notOk(replaces(offerOf(1, 2_000), two))
  },
)

t.test(
  'a long ancestry stays short, and still names its first version (releases.md 2.1)',
  async (t) => {
    const first = supersede(offerOf(0, 0), [])
    let last = first
    for (let number = 1; number < 100; number++) last = supersede(offerOf(number, 0), [last])
    t.same([Object.keys(last.replaces).length, replaces(last, first)], [9, true])
    t.same(readAncestry(last.replaces), last.replaces)
    for (const wrong of [null, [], 'x', { abc: 1 }, { '': '1' }])
      t.equal(readAncestry(wrong), undefined)
  },
)

t.test('a release is hidden from earlier nodes unless it is open (releases.md 3.2)', async (t) => {
  for (const stage of ['staged', 'open', 'stopped']) {
    const release = {
      ...releaseAt(stage),
      ...(stage === 'stopped' && { reason: 'why', notData: ['app/x'] }),
    }
    const offer = offerOf(1, 1, { source: true, replaces: {}, release, turn: ['b'] })
    const written = writeOffer(offer, PieceSet.full(1))
    t.same(['id' in written, readOffer(written)], [stage === 'open', offer], stage)
  }
})

t.test('a wrong release is ignored, and a hidden offer with it (releases.md 3.1)', async (t) => {
  const wrongs = [
    { mark: 'x' },
    { stage: 'later' },
    { probationMs: -1 },
    { data: ['app/../x'] },
    { data: ['app/'] },
  ]
  for (const wrong of wrongs) t.equal(readRelease({ ...releaseAt('open'), ...wrong }), undefined)
  t.equal(readRelease(releaseAt('stopped')).reason, '')
  t.equal(readOffer({ hidden: offerOf(1, 1) }), undefined)
})

t.test(
  'the latest stage and all ancestries count, in any order (releases.md 3.3 and 3.4)',
  async (t) => {
    const catalog = new VersionCatalog()
    const said = (stage, at, replaces) => offerOf(1, at, { replaces, release: releaseAt(stage) })
    catalog.learn('key', said('open', 7, { bbbbbbbb: 1, aaaaaaaa: 1 }))
    catalog.learn('key', said('staged', 5, { cccccccc: 2 }))
    const known = said('open', 7, { cccccccc: 2, aaaaaaaa: 1, bbbbbbbb: 1 })
    t.same(catalog.complete('key', said('staged', 5, {})), known)
    catalog.stop({ mark: MARK, id: idOf(1), at: 7, reason: 'why' })
    t.has(catalog.complete('key', known).release, { stage: 'stopped', reason: 'why' })
  },
)

t.test('an earlier node does not pass a stopped release on (releases.md 3.5)', async (t) => {
  const catalog = new VersionCatalog()
  const whole = offerOf(1, 5, { replaces: {}, plain: { id: idOf(2) } })
  t.same(catalog.versionsIn('key', [whole]), [whole])
  t.same(catalog.versionsIn('key', [offerOf(2, 5), whole, offerOf(1, 6)]), [whole, offerOf(1, 6)])
  catalog.stop({ mark: MARK, id: idOf(3), at: 5, reason: '' })
  t.same(catalog.versionsIn('key', [offerOf(3, 5)]), [])
})

t.test(
  'the value of a machine is read whole, and its wrong parts are ignored (releases.md 4.1)',
  async (t) => {
    const current = { id: idOf(1), at: 5, ...SIZE, plain: { id: idOf(2), ...SIZE } }
    const answer = {
      mark: MARK,
      state: 'done',
      stage: 'open',
      reason: 'why',
      aside: { names: ['app/x'], count: 1, reason: 'why' },
    }
    const bare = { series: 'b'.repeat(32), name: 'app', hasCheck: true, hasTrial: false }
    const stop = { mark: MARK, id: idOf(3), at: 6, reason: 'why' }

    const value = {
      ...bare,
      current,
      offered: current,
      data: ['app/x'],
      previous: { ...current, plain: undefined },
      answer,
      stop,
    }
    t.same(readMachine(value), value)

    const wrong = {
      current: { id: 1 },
      answer: { ...answer, state: 'x' },
      stop: { ...stop, at: '6' },
    }
    t.same(JSON.parse(JSON.stringify(readMachine({ ...bare, ...wrong }))), bare)

    const short = { answer: { mark: MARK, state: 'waiting' }, stop: { ...stop, reason: 1 } }
    t.match(readMachine({ ...bare, ...short }), {
      answer: { aside: undefined },
      stop: { reason: '' },
    })

    t.same([readMachine(null), readMachine({ ...bare, name: 1 })], [undefined, undefined])
    t.same(
      [groupOfMachine(machineKey(5, 'a/b')), groupOfMachine('lyre/files/x/G')],
      ['a/b', undefined],
    )
  },
)

t.test(
  'a machine asks for the packages of all or some applications (releases.md 4.2)',
  async (t) => {
    const asks = (key, value) => asksForPackages(key, value, { group: 'a/b', name: 'app' })
    const values = [true, ['shop', 'app'], ['shop'], 'app', false, null]
    t.same(
      values.map((value) => asks(packagesKey(5, 'a/b'), value)),
      [true, true, false, false, false, false],
    )
    t.same([asks(packagesKey(5, 'b'), true), asks(machineKey(5, 'a/b'), true)], [false, false])
  },
)

t.test('a machine announces the ancestry of an installed version (releases.md 4.4)', async (t) => {
  const read = (replaces) => readMachine({ series: 'a'.repeat(32), name: 'app', replaces }).replaces
  t.same(read({ abcdef01: 5 }), { abcdef01: 5 })
  t.equal(read({ abc: 5 }), undefined)
})
