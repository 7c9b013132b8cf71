/** The choice of the next step of an update. */

import t from 'tap'
import { NEVER } from '../../../protocol/base/time.ts'
import { supersede } from '../../../protocol/files/ancestry.ts'
import { VersionCatalog } from '../../../protocol/files/version-catalog.ts'
import { choose } from '../../../protocol/updates/update-choice.ts'
import {
  afterTrial,
  carriesAll,
  FOUND,
  failureOf,
  localVersionOf,
  outgoingIn,
  versionOf,
  visibleIn,
  withProofs,
} from '../../../protocol/updates/update-state.ts'
import { UpdateMachine } from '../../../protocol/updates/updater.ts'
import { wholeList } from '../../support/list-patterns.ts'

const idOf = (number) => number.toString(16).padStart(2, '0').repeat(32)
const offerOf = (number, earlier = [], more = {}) =>
  supersede(
    { id: idOf(number), plain: { id: idOf(100 + number) }, at: number, source: false, ...more },
    earlier,
  )
const ONE = offerOf(1)
const TWO = offerOf(2, [ONE])
const BESIDE = offerOf(3, [ONE])
const SIGNED = {
  ...{ signer: '1'.repeat(64), signature: 'c'.repeat(128), id: TWO.id, at: 2, replaces: {} },
  ...{ content: 'd'.repeat(32), terms: 'e'.repeat(32) },
}
const published = (value) => ({ ...value, source: true })
const released = (value, stage, mark = 'a') => ({ ...value, release: { mark, stage } })
const stateWith = (value, more = {}) => ({
  ...{ key: 'k', name: 'app', from: 'ada', failed: [] },
  ...{ current: value && versionOf(value), ...more },
})

/** A machine with a current version. Its peers have the offers in `said`. */
function createFolder(current = ONE, more = {}) {
  const versions = (key) => folder.said.flatMap((one) => (one.key === key ? one.value : []))
  const known = {
    lyre: { uuid: 'me' },
    catalog: new VersionCatalog(),
    signatures: { isEnforced: false, allows: (_, { signed }) => !signed?.isRevoked, floorOf() {} },
    keys: () => folder.said.map(({ key }) => key),
    versions,
    admitted: (key) => versions(key).filter(({ release }) => release?.stage !== 'stopped'),
    hasPublisher: (key, id) => versions(key).some((one) => one.id === id && one.source),
  }

  const machine = new UpdateMachine({
    ...{ known, overwrite: false, state: () => folder.state, describe: (offer) => offer },
    hasPeers: ({ key, value }) => versions(key).some(({ id }) => id === value.id),
    isUnfinished: (offer) => offer.isUnfinished,
    onRelease: (mark) => folder.marks.push(mark),
    onDue() {},
  })

  const folder = {
    ...{ machine, known, said: [], marks: [], state: stateWith(current, more) },
    offer(value, key = 'k', isUnfinished = false) {
      const offer = { key, value, isUnfinished }
      folder.said.push(offer)
      machine.handleOffer(offer)
      return offer
    },
    /**
     * Takes the steps of the round, up to one of this kind.
     * @returns their names, without the usual ones.
     */
    run(last = undefined) {
      const names = []
      for (let step = machine.pollStep(); step; step = machine.pollStep()) {
        if (step.kind === 'amend') Object.assign(folder.state, step.change)
        if (step.kind === 'resume') folder.state = afterTrial(folder.state, undefined)
        if (step.kind === 'declined') names.push(step.choice.verdict)
        else if (!/publish|begin|chosen|fetching|list/.test(step.kind))
          names.push(step.delay ?? step.kind)
        if (step.kind === last) break
      }
      return names.join(' ')
    },
  }
  return folder
}

t.test('each kind of offer has its verdict (releases.md 2.2 and 2.3)', async (t) => {
  const earlier = (value, at) => published({ ...value, at, replaces: undefined })
  const revoked = (value) => ({ ...value, signed: { ...SIGNED, isRevoked: true } })
  const lost = { current: { id: ONE.id.slice(0, 16), at: 0 } }

  const rows = [
    ['take', null, ONE],
    ['take', ONE, TWO],
    ['take', null, TWO, { state: { current: FOUND } }],
    ['take', null, earlier(ONE, 1)],
    ['take', TWO, earlier(ONE, 4)],
    ['take', revoked(TWO), published(ONE)],
    ['take', ONE, published(TWO), { key: 'other', overwrite: true }],
    ['take', ONE, released(TWO, 'open'), { key: 'other' }],
    ['foreign', ONE, published(TWO), { key: 'other' }],
    ['outdated', ONE, TWO, { key: 'other' }],
    ['same', ONE, ONE],
    ['same', released(ONE, 'staged'), released(ONE, 'stopped')],
    ['outdated', TWO, ONE],
    ['outdated', ONE, { ...TWO, id: ONE.plain.id }],
    ['outdated', revoked(TWO), ONE],
    ['outdated', ONE, TWO, { floor: { at: 2 } }],
    ['conflict', TWO, earlier(ONE, 3)],
    ['conflict', TWO, BESIDE],
    ['conflict', null, TWO, { state: lost }],
    ['held', ONE, released(TWO, 'staged')],
    ['held', ONE, released(TWO, 'stopped')],
    ['refused', ONE, revoked(TWO)],
  ]

  for (const [index, [verdict, current, value, more = {}]] of rows.entries()) {
    const { key = 'k', overwrite = false, floor, state } = more
    const folder = createFolder(
      current ?? undefined,
      current ? {} : { current: undefined, ...state },
    )
    Object.assign(folder.known.signatures, { isEnforced: index % 2 || floor, floorOf: () => floor })
    const offer = folder.offer(value, key)
    t.equal(choose(folder.known, folder.state, offer, overwrite).verdict, verdict, `row ${index}`)
  }
})

t.test('a pending switch comes before the offer (updater.md 1.1)', async (t) => {
  const folder = createFolder(ONE, { pending: { kind: 'trial', version: versionOf(TWO) } })
  folder.offer(offerOf(4, [TWO]))
  t.equal(folder.run(), 'open resume replace')
  t.same([folder.machine.wanted, folder.machine.isDue, folder.run()], [undefined, false, ''])
})

t.test('only news make an idle machine open its folder (updater.md 1.2 and 1.3)', async (t) => {
  const folder = createFolder(released(ONE, 'staged'))
  const { machine } = folder
  machine.handleOffer()
  machine.handleHolders()
  t.same([folder.run(), machine.follows('k'), machine.follows('other')], ['', true, false])
  folder.known.catalog.learn('k', { ...released(ONE, 'open'), signed: SIGNED })
  machine.handleHolders()
  t.equal(folder.run(), 'open amend')
  t.match(folder.state.current, { release: { stage: 'open' }, signed: SIGNED })
})

t.test('a deploy that waits for its answer stays the last one (updater.md 1.3)', async (t) => {
  const folder = createFolder()
  folder.offer(published(released(TWO, 'stopped')))
  folder.run()
  folder.offer(released(ONE, 'open', 'b'))
  t.same([folder.marks, folder.state.offered.id], [['a'], TWO.id])
  folder.said = []
  folder.offer(released(ONE, 'open', 'b'))
  t.same([folder.marks, folder.machine.offered.id], [['a', 'b'], TWO.id])
})

t.test('only a version that has passed becomes the current one (updater.md 1.4)', async (t) => {
  const version = versionOf({ ...released(TWO, 'open'), signed: SIGNED })
  const pending = { kind: 'trial', version, data: ['app/a'] }
  const trying = stateWith(ONE, { pending, previous: version, data: ['app/a', 'app/b'] })
  const passed = withProofs(afterTrial(trying, undefined))
  t.match(passed, { current: version, previous: { id: ONE.id }, retired: wholeList(['app/b']) })
  t.same([passed.proofs.length, carriesAll(trying), carriesAll(passed)], [1, true, false])
  const returning = withProofs(afterTrial({ ...trying, failed: [{ id: 'x' }] }, 'broken'))
  const sides = (state) => [visibleIn(state).id, outgoingIn(state).id]
  t.same(sides(trying), [TWO.id, ONE.id])
  t.same(sides(returning), [ONE.id, TWO.id])
  const back = afterTrial(returning, undefined)
  t.same([back.current.id, back.previous, failureOf(back, TWO.id)], [ONE.id, undefined, 'broken'])
  t.match(failureOf(afterTrial(returning, 'dead'), TWO.plain.id), /broken; .* too: dead/)
  t.equal(afterTrial(back, 'late'), back)
})

t.test('an offer of another series does not hide a better one (updater.md 2.1)', async (t) => {
  for (const [first, second, winner] of [
    [TWO, ONE, 0],
    [published(ONE), TWO, 0],
    [ONE, TWO, 1],
    [TWO, published(ONE), 1],
    [released(TWO, 'stopped'), ONE, 1],
  ]) {
    const folder = createFolder()
    const offers = [folder.offer(first, 'a'), folder.offer(second, 'b')]
    t.equal(folder.machine.wanted, offers[winner])
    t.ok(folder.machine.follows(offers[winner].key))
  }
})

t.test('a machine waits for its turn, and for its name (updater.md 2.2)', async (t) => {
  const folder = createFolder()
  const { value } = folder.offer({ ...published(released(TWO, 'staged')), turn: [] })
  t.same([folder.run('pause'), folder.run('pause')], ['open amend turn pause', 'pause'])
  value.turn.push('me')
  t.equal(folder.run(), 'replace')
  const other = createFolder(TWO)
  other.offer(published(BESIDE))
  t.equal(other.run(), `open ${'pause '.repeat(20)}conflict`)
})

t.test('a part of a version waits (updater.md 2.3)', async (t) => {
  const folder = createFolder()
  folder.offer(offerOf(4, [TWO]), 'k', true)
  t.equal(folder.run('pause'), 'open unfinished pause')
  folder.offer(offerOf(5))
  t.equal(folder.run('superseded'), 'superseded')
})

t.test('a declined offer is taken when its verdict changes (updater.md 2.4)', async (t) => {
  const folder = createFolder()
  const { machine } = folder
  const offer = folder.offer(released(TWO, 'staged'))
  t.same([folder.run(), machine.isDue], ['open amend held', false])
  folder.known.catalog.learn('k', released(TWO, 'open'))
  folder.said = []
  machine.handleHolders()
  t.notOk(machine.isDue, 'no peer has it')
  folder.said = [offer]
  machine.handleHolders()
  t.equal(folder.run(), 'open replace')
})

t.test('only a new release tries a failed version again (updater.md 2.5)', async (t) => {
  const failed = [{ ...versionOf(released(TWO, 'open')), reason: 'broken' }]
  const folder = createFolder(ONE, { failed, offered: versionOf(TWO) })
  folder.offer(released(TWO, 'open'))
  t.equal(folder.run(), 'open failed')
  folder.offer(released(TWO, 'open', 'b'))
  t.same([folder.run(), folder.state.failed], ['open amend replace', []])
})

t.test('the current version is checked once (updater.md 2.6)', async (t) => {
  const folder = createFolder()
  const again = () => folder.offer(ONE) && folder.run()
  t.same([again(), again()], ['open repair', 'open'])
  folder.machine.handleList()
  t.equal(again(), 'open repair')
})

t.test('a local version gives way only to one that is new here (updater.md 2.7)', async (t) => {
  const folder = createFolder(TWO, { failed: [{ id: idOf(4), at: 4 }] })
  for (let number = 10; number < 30; number++) {
    folder.state.current = localVersionOf(folder.state, offerOf(number))
  }
  const verdictOf = (value) => folder.machine.choose({ key: 'k', value }).verdict
  const later = offerOf(0, [TWO])
  t.same([ONE, TWO, later, BESIDE].map(verdictOf), ['outdated', 'outdated', 'take', 'take'])
  t.equal(folder.state.current.at, 5)
  for (const current of [undefined, FOUND]) {
    t.same(localVersionOf({ current, failed: [] }, { id: ONE.id }).replaces, {})
  }
})

t.test('the pause after an error doubles, up to an hour (updater.md 3.1)', async (t) => {
  const folder = createFolder()
  const { machine } = folder
  const pauses = []
  folder.offer(TWO)
  for (let now = 0; pauses.length < 9; machine.handleTimeout(now)) {
    folder.run('replace')
    machine.handleFailure('error', now)
    pauses.push((machine.pollTimeout() - now) / 1_000)
    now = machine.pollTimeout()
    machine.handleTimeout(now - 1)
    t.notOk(machine.isDue)
  }
  t.same(pauses, [30, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600])
  folder.run('replace')
  folder.offer(offerOf(4, [TWO]))
  machine.handleFailure('error', 0)
  t.same([machine.pollTimeout(), folder.run()], [NEVER, 'open replace'])
})

t.test('a stopped or superseded offer has no retry (updater.md 3.2)', async (t) => {
  const folder = createFolder()
  const { machine } = folder
  folder.offer(released(TWO, 'open'))
  folder.run('replace')
  folder.known.catalog.stop({ mark: 'a', reason: '' })
  machine.handleFailure('halted', 0)
  t.same([machine.pollTimeout(), machine.isDue], [NEVER, false])
  folder.offer(offerOf(4, [TWO]))
  folder.run('replace')
  const last = folder.offer(offerOf(5))
  for (const failure of ['superseded', 'halted']) machine.handleFailure(failure, 0)
  t.same([machine.pollTimeout(), machine.wanted], [NEVER, last])
})

t.test('a stop that comes during the trial is stored after it (updater.md 1.3)', async (t) => {
  const folder = createFolder()
  const offer = folder.offer(published(released(TWO, 'open')))
  folder.run('replace')

  folder.known.catalog.stop({ mark: 'a', id: TWO.id, at: TWO.at, reason: 'it has crashed' })
  folder.machine.handleHolders()
  folder.state = stateWith(offer.value, { offered: folder.state.offered })
  folder.run()
  t.equal(folder.state.current.release.stage, 'stopped')
})
