/** The proofs of two devices inside CURVE, and the exchange of their lists. */

import t from 'tap'
import { concatenate, fromHex, uuidToBytes } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import {
  type Claim,
  isDeviceUuid,
  uuidOfDevice,
  type Via,
} from '../../../protocol/devices/device.ts'
import type { DeviceList } from '../../../protocol/devices/device-list.ts'
import { DeviceMechanism, type Side } from '../../../protocol/devices/device-mechanism.ts'
import { packEntries } from '../../../protocol/devices/list-entries.ts'
import {
  decodeListNews,
  encodeListNews,
  ListExchange,
} from '../../../protocol/devices/list-exchange.ts'
import { decodeCommand, type Mechanism, NullMechanism } from '../../../protocol/zmtp/mechanism.ts'
import { encodeIdentity } from '../../../protocol/zre/zre.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { clientOf, commandOf, serverOf, shake } from '../../support/curve.ts'
import {
  baseOf,
  DESKTOP,
  DOOR,
  grantOf,
  type Key,
  LAPTOP,
  listOf,
  NETWORK_SIGNATURES,
  READER,
  revocationOf,
} from '../../support/device-list.ts'
import { wholeList } from '../../support/list-patterns.ts'

const BASE = baseOf()
const SALT = new Uint8Array(16).fill(7)
const uuidOf = ({ publicKey }: Key, via?: Via) =>
  uuidOfDevice(testCiphers.prove, publicKey, SALT, via)

function nullOf(side: Side, uuid: string): Mechanism {
  return new NullMechanism({
    socketType: side === 'client' ? 'DEALER' : 'ROUTER',
    identity: encodeIdentity(uuid),
  })
}

function deviceOf(
  side: Side,
  pair: Key,
  {
    list = listOf(BASE),
    via = undefined as Via | undefined,
    uuid = '',
    networkSignatures = NETWORK_SIGNATURES,
    isContact = true,
  } = {},
) {
  const checkedClaims: (Claim | undefined)[] = []
  const prover = {
    prove: testCiphers.prove,
    networkSignatures,
    list,
    pair,
    salt: SALT,
    via,
    boot: new Uint8Array(8),
    isInDoubt: false,
  }

  const authorize = (claim: Claim | undefined) => {
    checkedClaims.push(claim)
    if (list.effectiveRights.isRevoked(claim)) throw new WireError('device.md 6.1', 'revoked')
  }

  const inner = new DeviceMechanism({
    inner: nullOf(side, uuid || uuidOf(pair, via)),
    side,
    prover,
    isContact,
    authorize,
  })
  const options = { inner, bind: (keys: Uint8Array) => inner.bind(keys) }
  return {
    inner,
    checkedClaims,
    list,
    curve: side === 'client' ? clientOf(options) : serverOf(options),
  }
}

/**
 * Lets one exchange pull from another.
 * @returns the sizes of all messages.
 */
function pull(list: DeviceList, from: DeviceList, each = () => {}): number[] {
  const ours = new ListExchange(list, NETWORK_SIGNATURES)
  const theirs = new ListExchange(from, NETWORK_SIGNATURES)
  const sizes: number[] = []
  ours.pull()
  ours.pull()
  for (const [one, other] of [
    [ours, theirs],
    [theirs, ours],
  ] as const) {
    for (let message = one.pollMessage(); message; message = one.pollMessage()) {
      each()
      sizes.push(message.length)
      other.handleMessage(message)
    }
  }
  return sizes
}

t.test('both sides prove their keys, and have marked uuids (device.md 4.1 and 4.3)', async (t) => {
  const client = deviceOf('client', READER, { via: 'tab' })
  const server = deviceOf('server', DOOR)
  shake(client.curve, server.curve)
  t.match(server.checkedClaims, wholeList([{ id: READER.id, via: 'tab' }]))
  t.match(client.checkedClaims, wholeList([{ id: DOOR.id, via: undefined }]))
  t.ok(client.curve.peer && server.curve.peer)
  const hash = testCiphers.prove(DOOR.publicKey, Uint8Array.of(...SALT, 0))
  t.same(uuidToBytes(uuidOf(DOOR)), concatenate([hash.subarray(0, 12), fromHex('4c595245')]))
  t.ok(isDeviceUuid(uuidOf(DOOR)))
})

t.test('a node without a device key of this network is judged without a claim', async (t) => {
  const server = deviceOf('server', DOOR)
  const plain = clientOf({ inner: nullOf('client', 'a'.repeat(32)) })
  shake(plain, server.curve)
  t.same(server.checkedClaims, [undefined])
  t.notOk(plain.peer?.has('x-lyre-device'), 'and learns no key')
  const foreign = deviceOf('client', READER, {
    networkSignatures: NETWORK_SIGNATURES.of(LAPTOP.id),
  })
  const other = deviceOf('server', DOOR)
  shake(foreign.curve, other.curve)
  t.same([foreign.checkedClaims, other.checkedClaims], [[undefined], [undefined]])
})

t.test('a holder of the network key cannot use a proof again (device.md 4.2)', async (t) => {
  const keys = new Uint8Array(64).fill(1)
  const victim = deviceOf('client', READER).inner
  victim.bind(keys)
  const ready = commandOf(victim)
  for (const [side, transientKeys] of [
    ['server', new Uint8Array(64).fill(2)],
    ['client', keys],
  ] as const) {
    const { inner } = deviceOf(side, DOOR)
    inner.bind(transientKeys)
    t.throws(() => inner.handleCommand(ready), { rule: 'device.md 4.2' })
  }
})

t.test('the uuid of a device is valid only with its own proof (device.md 4.4)', async (t) => {
  const stolen = uuidOf(LAPTOP)
  for (const client of [
    clientOf({ inner: nullOf('client', stolen) }),
    deviceOf('client', READER, { uuid: stolen }).curve,
    deviceOf('client', READER, { via: 'tab', uuid: uuidOf(READER) }).curve,
  ]) {
    t.throws(() => shake(client, deviceOf('server', DOOR).curve), { rule: 'device.md 4.4' })
  }
  const socket = deviceOf('server', DOOR, { isContact: false })
  shake(deviceOf('client', READER, { uuid: stolen }).curve, socket.curve)
  t.match(
    socket.checkedClaims,
    wholeList([{ id: READER.id }]),
    'the identity of a socket is no uuid',
  )
})

t.test('the sides exchange their lists before they judge (device.md 5.1)', async (t) => {
  const client = deviceOf('client', READER, { list: listOf(BASE, grantOf(READER, 'reader')) })
  const server = deviceOf('server', DOOR, { list: listOf(BASE, grantOf(DOOR, 'door')) })
  shake(client.curve, server.curve)
  t.equal(client.list.hash, server.list.hash)
  t.equal(server.list.entries.size, 3)
  const second = decodeCommand(nullOf('client', uuidOf(LAPTOP)).pollCommand() as Uint8Array)
  t.throws(() => server.inner.handleCommand(second as never), { rule: 'device.md 5.1' })
  const stale = deviceOf('server', DOOR)
  const owner = deviceOf('client', LAPTOP, { list: listOf(BASE, revocationOf(DOOR)) })
  t.throws(() => shake(owner.curve, stale.curve), { rule: 'device.md 6.1' })
})

t.test(
  'a large list travels in small messages, and counts at once (device.md 5.2 and 5.3)',
  async (t) => {
    const grants = Array.from({ length: 120 }, (_, index) => grantOf(READER, `reader-${index}`))
    const unknown = Array.from({ length: 600 }, (_, index) => ({
      id: String(index).padStart(64, '0'),
    }))
    const from = listOf(
      baseOf({ generation: 2, owners: [DESKTOP], kept: [...grants, ...unknown] }),
      ...grants,
      revocationOf(READER, DESKTOP),
    )
    const list = listOf(BASE)
    const sizes = pull(list, from, () => t.equal(list.entries.size, 1))
    t.equal(list.hash, from.hash)
    t.equal(Math.max(...sizes), 16_002)
    t.same(pull(list, from), [2 + 32 * 122, 2], 'equal lists exchange only ids')
    pull(list, listOf(BASE, grantOf(DOOR, 'door')))
    t.equal(list.hash, from.hash, 'an outdated list brings nothing')
  },
)

t.test('entries that were not asked for, or do not end, are refused (device.md 5.2)', async (t) => {
  const exchange = new ListExchange(listOf(BASE), NETWORK_SIGNATURES)
  t.throws(() => exchange.handleMessage(Uint8Array.of(2, 1, ...packEntries([BASE]))), {
    rule: 'device.md 5.2',
  })
  t.throws(() => {
    for (let count = 0; count < 40; count++)
      exchange.handleMessage(concatenate([Uint8Array.of(3, 0), new Uint8Array(16_000)]))
  }, /too large/)
  t.doesNotThrow(() => exchange.handleMessage(Uint8Array.of(99, 0)))
})

t.test('an entry with a wrong signature ends the exchange (device.md 5.4)', async (t) => {
  const forged = grantOf(READER, 'thief', { by: { ...READER, publicKey: LAPTOP.publicKey } })
  const list = listOf(BASE)
  t.throws(() => pull(list, listOf(BASE, grantOf(DOOR, 'door'), forged)), { rule: 'device.md 5.4' })
  t.equal(list.entries.size, 1)
})

t.test('news about a list are read as they were written', async (t) => {
  for (const news of [
    { type: 'ask' },
    { type: 'hash', hash: BASE.id, isSaved: true, isFinal: false },
  ] as const) {
    t.same(decodeListNews(encodeListNews(news)), news)
  }
  t.equal(decodeListNews(Uint8Array.of(1, 1)), undefined)
})
