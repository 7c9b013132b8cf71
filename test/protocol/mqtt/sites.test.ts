import t from 'tap'
import { EMPTY, encodeJson, encodeStatus } from '../../../protocol/mqtt/payloads.ts'
import { decodeSiteStatus, SiteRoster } from '../../../protocol/mqtt/sites.ts'

const info = { uuid: 'a'.repeat(32), groups: [], methods: {} }
const { payload } = encodeStatus(true)

t.test('online lasts until its message expires, at most a minute (sites.md 1.1)', async (t) => {
  const leftOf = (messageExpiryInterval: number) =>
    decodeSiteStatus({ payload, properties: { messageExpiryInterval } })?.leftMs
  t.same([leftOf(15), leftOf(3_600)], [15_000, 60_000])
  t.strictSame(decodeSiteStatus({ payload }), {
    leftMs: 60_000,
    time: undefined,
    digest: undefined,
    hasProperties: false,
  })
  t.equal(decodeSiteStatus(encodeStatus(false)), undefined)
  t.equal(decodeSiteStatus(EMPTY), undefined)
})

t.test('online tells the time on the clock of its bridge (sites.md 1.2)', async (t) => {
  const properties = { messageExpiryInterval: 45, userProperties: { 'sent-at': '1000' } }
  t.equal(decodeSiteStatus({ payload, properties })?.time, 16_000)
})

t.test('a roster keeps the info of a node that is offline, until it is forgotten', async (t) => {
  const roster = new SiteRoster()
  roster.handleStatus('lamp', encodeStatus(true))
  roster.handleInfo('lamp', encodeJson(info))
  t.equal(roster.isOnline('lamp'), true)
  t.ok(roster.infoHashOf('lamp') > 0 && roster.infoHashOf('other') === 0)
  t.throws(() => roster.handleInfo('lamp', encodeJson({})), /needs the fields/)
  roster.handleStatus('lamp', encodeStatus(false))
  t.same([roster.isOnline('lamp'), roster.infoOf('lamp')], [false, info])
  roster.handleInfo('lamp', EMPTY)
  t.same([roster.names(), roster.isOnline('lamp'), roster.infoOf('lamp')], [[], false, undefined])
})

t.test('a full roster takes no more nodes until one is forgotten (sites.md 1.3)', async (t) => {
  const roster = new SiteRoster()
  const large = encodeJson({ ...info, groups: ['g'.repeat(250_000)] })
  const taken = Array.from({ length: 10 }, (_, index) => roster.handleInfo(`n${index}`, large))
  t.equal(taken.indexOf(false), 8)
  t.equal(roster.names().length, 8)
  roster.handleInfo('n0', EMPTY)
  t.equal(roster.handleInfo('n9', large), true)
})
