/** Entries, and what a set of them means. */

import fc from 'fast-check'
import t from 'tap'
import { concatenate, utf8 } from '../../../protocol/base/bytes.ts'
import { matches } from '../../../protocol/base/glob-patterns.ts'
import {
  type AdmissionMessage,
  decodeAdmission,
  encodeAdmission,
} from '../../../protocol/devices/enrolment-messages.ts'
import { isGenuine } from '../../../protocol/devices/list-entries.ts'
import { NetworkSignatures } from '../../../protocol/devices/signatures.ts'
import {
  baseOf,
  DESKTOP,
  DOOR,
  entryOf,
  grantOf,
  LAPTOP,
  listOf,
  NETWORK_SIGNATURES,
  PAPER,
  READER,
  revocationOf,
  roleOf,
  testSignatures,
} from '../../support/device-list.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'

const BASE = baseOf()
const namesOf = ({ effectiveRights }: ReturnType<typeof listOf>) =>
  [...effectiveRights.devices.values()]
    .filter(({ isOwner }) => !isOwner)
    .map(({ name }) => name)
    .sort()

t.test('a signature is valid for one purpose in one network (device.md 2.1)', async (t) => {
  const data = utf8('open')
  const signature = NETWORK_SIGNATURES.sign(DOOR, 'OFFER', data)
  t.ok(NETWORK_SIGNATURES.verify(DOOR.id, 'OFFER', data, signature))
  t.notOk(NETWORK_SIGNATURES.verify(DOOR.id, 'ENTRY', data, signature))
  t.notOk(NETWORK_SIGNATURES.of(READER.id).verify(DOOR.id, 'OFFER', data, signature))
  t.notOk(NETWORK_SIGNATURES.verify(DOOR.id, 'OFFER', data, signature.subarray(1)))
})

t.test('keys for which everybody can sign are refused (device.md 2.2)', async (t) => {
  const careless = new NetworkSignatures({ ...testSignatures, verify: () => true }, PAPER.id)
  for (const id of [`01${'00'.repeat(31)}`, `01${'00'.repeat(30)}80`, `ec${'ff'.repeat(31)}`]) {
    t.notOk(careless.verify(id, 'DEVICE', utf8('any'), new Uint8Array(64)))
    t.throws(() => grantOf({ ...DOOR, id }, 'door'), { rule: 'device.md 2.2' })
  }
})

t.test(
  'malformed entries are refused, and those of later versions are kept (device.md 3.1)',
  async (t) => {
    const { bytes } = grantOf(DOOR, 'door')
    t.throws(() => listOf().decode(bytes.subarray(0, -1)), { rule: 'device.md 3.1' })
    for (const name of ['', 'door/front', 'a\nb'])
      t.throws(() => grantOf(DOOR, name), { rule: 'device.md 3.1' })
    t.throws(() => roleOf('wide', new Array(100).fill(`set ${'x'.repeat(200)}`)), /bytes/)
    const signed = Uint8Array.of(...LAPTOP.publicKey, 77, 1, 2)
    const later = listOf().decode(
      concatenate([signed, NETWORK_SIGNATURES.sign(LAPTOP, 'ENTRY', signed)]),
    )
    t.ok(isGenuine(NETWORK_SIGNATURES, later))
    t.ok(listOf(BASE, later).entries.has(later.id))
  },
)

t.test('the highest base of the recovery key counts (device.md 3.2)', async (t) => {
  const rivals = [
    baseOf({ generation: 2, owners: [DOOR] }),
    baseOf({ generation: 2, owners: [READER] }),
  ]
  const forged = entryOf(LAPTOP, {
    type: 'base',
    generation: 9,
    isEnforced: true,
    owners: [LAPTOP.id],
    kept: [],
  })
  const highest = rivals.map(({ id }) => id).sort()[1]
  t.equal(listOf(BASE, ...rivals, forged).base?.id, highest)
  t.equal(listOf(forged, ...rivals.reverse(), BASE).base?.id, highest)
})

t.test(
  'a new base drops what a lost owner signed, except what it keeps (device.md 3.3)',
  async (t) => {
    const door = grantOf(DOOR, 'door')
    const thief = grantOf(READER, 'thief')
    const list = listOf(BASE, door, thief, revocationOf(DOOR))
    t.same(namesOf(list), ['thief'])
    list.add([baseOf({ generation: 2, owners: [DESKTOP], kept: [door] })])
    t.same(namesOf(list), ['door'])
    t.notOk(list.add([thief, BASE]), 'they cannot come back')
  },
)

t.test('a revocation beats later grants, but no owner (device.md 3.4)', async (t) => {
  const first = grantOf(DOOR, 'door', { invitation: 'cards' })
  const again = grantOf(DOOR, 'gate', { replaces: [first], invitation: 'cards' })
  const { effectiveRights } = listOf(BASE, first, revocationOf(DOOR), again, revocationOf(DESKTOP))
  t.same([...effectiveRights.revoked], [[DOOR.id, 'gate']])
  t.notOk(effectiveRights.admits(DOOR))
  t.ok(effectiveRights.admits(DESKTOP))
  t.equal(effectiveRights.invited.get('cards'), 1, 'its place stays taken')
})

t.test(
  'of concurrent changes only what all allow holds, until one replaces them (device.md 3.5)',
  async (t) => {
    const grants = [
      grantOf(DOOR, 'door', { roles: ['a', 'b'], nodes: ['x'] }),
      grantOf(DOOR, 'door', { roles: ['b', 'c'], by: DESKTOP }),
    ]
    const rules = [roleOf('b', ['call *', 'set x']), roleOf('b', ['call door.*'], { by: DESKTOP })]
    const list = listOf(BASE, ...grants, ...rules)
    t.match(list.effectiveRights.devices.get(DOOR.id), {
      roles: wholeList(['b']),
      nodes: { length: 0 },
    })
    t.same(list.effectiveRights.roles.get('b')?.rules, [{ right: 'call', pattern: 'door.*' }])
    list.add([grantOf(DOOR, 'door', { roles: ['c'], replaces: grants })])
    t.same(list.effectiveRights.deviceOf(DOOR)?.roles, ['c'])
  },
)

t.test('the order of entries does not matter', async (t) => {
  const first = grantOf(DOOR, 'door', { roles: ['a'] })
  const entries = [
    first,
    grantOf(DOOR, 'gate', { replaces: [first] }),
    grantOf(DOOR, 'hatch', { by: DESKTOP }),
    revocationOf(READER),
    grantOf(READER, 'reader'),
  ]
  const whole = listOf(BASE, ...entries)
  const orders = fc.shuffledSubarray(entries, { minLength: entries.length })
  holds(t, 'hash and devices are the same', orders, (order) => {
    const list = listOf(BASE)
    for (const entry of order) list.add([entry])
    return list.hash === whole.hash && String(namesOf(list)) === String(namesOf(whole))
  })
})

t.test(
  'who is let in depends on whether the list is enforced (device.md 3.6 and 6.1)',
  async (t) => {
    t.notOk(listOf().effectiveRights.admits(undefined), 'nobody without a list')
    const list = listOf(baseOf({ isEnforced: false }), grantOf(DOOR, 'door'), revocationOf(READER))
    const admitted = () =>
      [DOOR, READER, PAPER, undefined].map((key) => list.effectiveRights.admits(key))
    t.same(admitted(), [true, false, true, true])
    list.add([entryOf(LAPTOP, { type: 'enforce' })])
    t.same(admitted(), [true, false, false, false])
    list.add([roleOf('key-only', ['join'])])
    t.same(admitted(), [true, false, true, true])
  },
)

t.test('an owner that has used its changes can still revoke (device.md 3.7)', async (t) => {
  const copies = (count: number, { signer, content, bytes } = BASE) =>
    Array.from({ length: count }, (_, index) => ({
      signer,
      content,
      bytes,
      id: `${content.type.length}${index}`.padEnd(64, 'f'),
    }))
  const list = listOf(BASE, ...copies(3_072, roleOf('some', [])))
  t.same(
    [grantOf(DOOR, 'door'), revocationOf(DOOR), BASE].map((entry) => list.hasRoomFor(entry)),
    [false, true, true],
  )
  t.notOk(list.add([grantOf(DOOR, 'door')]))
  t.ok(list.add([grantOf(DOOR, 'door', { by: DESKTOP })]))
  t.ok(list.add(copies(1_024, revocationOf(READER))))
  t.notOk(list.add([revocationOf(DOOR)]))
})

t.test('the changes of an owner have at most 4 MiB (device.md 3.7)', async (t) => {
  const large = (bytes: number) => ({ ...roleOf('some', []), bytes: new Uint8Array(bytes) })
  t.notOk(listOf(BASE).hasRoomFor(large(4_194_305)))
  const list = listOf(BASE, large(4_194_304))
  t.same(
    [grantOf(DOOR, 'door'), revocationOf(DOOR)].map((entry) => list.hasRoomFor(entry)),
    [false, true],
  )
})

t.test('a node has a listed name, or one with its device before it (device.md 6.2)', async (t) => {
  const { effectiveRights } = listOf(
    BASE,
    grantOf(DOOR, 'door', { nodes: ['front'] }),
    grantOf(READER, 'reader'),
  )
  const given = ['front', 'door', 'door/lock']
  t.same(
    given.map((name) => effectiveRights.nameOf(DOOR, name)),
    given,
  )
  t.same(
    given.map((name) => effectiveRights.nameOf(READER, name)),
    ['reader/front', 'reader/door', 'reader/door/lock'],
  )
  t.equal(effectiveRights.nameOf({ id: DOOR.id, via: 'tab' }, 'front'), 'door/tab/front')
  t.equal(effectiveRights.nameOf(undefined, 'front'), 'key-only/front')
  t.equal(effectiveRights.nameOf(READER, 'x'.repeat(255)).length, 255)
})

t.test('rights come from roles, and owners have all (device.md 7.1)', async (t) => {
  const list = listOf(
    BASE,
    grantOf(READER, 'reader', { roles: ['reader'] }),
    grantOf(DOOR, 'door'),
    roleOf('reader', ['call door.*']),
    roleOf('everyone', ['set *']),
  )

  const who = [LAPTOP, READER, DOOR, undefined]
  t.same(
    who.map((key) => list.effectiveRights.allows(key, 'call', 'door.open')),
    [true, true, false, false],
  )
  t.same(
    who.map((key) => list.effectiveRights.allows(key, 'set', 'x')),
    [true, true, true, false],
  )

  list.add([roleOf('key-only', ['join', 'call door.open'])])
  t.ok(list.effectiveRights.allows(undefined, 'call', 'door.open'))
  t.same(list.effectiveRights.deviceOf(LAPTOP)?.roles, ['owner'])
  t.equal(list.effectiveRights.deviceOf(PAPER), undefined)

  const cases = {
    'a*b*c': ['abc', 'a-b-c'],
    '*a*a': ['aa', 'aba', 'abba'],
    'ab*ba': ['abba'],
    abc: ['abc'],
  }
  for (const [pattern, names] of Object.entries(cases)) {
    t.same(
      ['abc', 'a-b-c', 'aa', 'aba', 'a', 'ac', 'abba'].filter((name) => matches(pattern, name)),
      names,
      pattern,
    )
  }
})

t.test(
  'a tab has only the rights that its machine and its role have (device.md 7.2)',
  async (t) => {
    const { effectiveRights } = listOf(
      BASE,
      grantOf(READER, 'reader', { roles: ['reader'] }),
      roleOf('reader', ['call door.*']),
      roleOf('tab', ['call *.state']),
    )
    const calls = (id: string) =>
      ['door.open', 'door.state', 'pump.state'].filter((name) =>
        effectiveRights.allows({ id, via: 'tab' }, 'call', name),
      )
    t.same(calls(READER.id), ['door.state'])
    t.same(calls(LAPTOP.id), ['door.state', 'pump.state'])
    t.same(effectiveRights.deviceOf({ id: LAPTOP.id, via: 'tab' })?.roles, ['tab'])
  },
)

t.test('the messages of an admission are read as they were written (device.md 9.1)', async (t) => {
  const messages: AdmissionMessage[] = [
    { type: 'ask', network: PAPER.id, isRenewal: true },
    { type: 'device', id: DOOR.id, signature: new Uint8Array(64).fill(3), name: 'küche' },
    { type: 'grant', keyText: 'the key', entries: Uint8Array.of(1, 2) },
    { type: 'saved' },
    { type: 'failed', reason: 'the disk is full' },
  ]
  for (const message of messages) t.same(decodeAdmission(encodeAdmission(message)), message)
  for (const bytes of [[], [9], [1, 2]])
    t.throws(() => decodeAdmission(Uint8Array.from(bytes)), { rule: 'device.md 9.1' })
})

t.test(
  'no base brings back an owner that the recovery key has revoked (device.md 3.4)',
  async (t) => {
    const removal = entryOf(PAPER, { type: 'revoke', device: LAPTOP.id, name: 'laptop' })
    const grant = grantOf(DOOR, 'door')
    const later = baseOf({ generation: 2, owners: [LAPTOP, DESKTOP] })
    for (const entries of [
      [BASE, grant, removal, later],
      [later, removal, grant],
    ]) {
      const list = listOf()
      for (const entry of entries) list.add([entry])
      t.same(
        [[...list.effectiveRights.devices.keys()], [...list.effectiveRights.revoked.keys()]],
        [[DESKTOP.id], [LAPTOP.id]],
      )
    }
  },
)
