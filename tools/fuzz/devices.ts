/** The list of devices: nothing that an owner has not signed gets into it, whatever arrives. */

import { fromUtf8, toHex, utf8 } from '../../protocol/base/bytes.ts'
import { DeviceList } from '../../protocol/devices/device-list.ts'
import { DeviceMechanism, type Side } from '../../protocol/devices/device-mechanism.ts'
import { decodeAdmission, encodeAdmission } from '../../protocol/devices/enrolment-messages.ts'
import {
  type Entry,
  packEntries,
  type Statement,
  signEntry,
} from '../../protocol/devices/list-entries.ts'
import { decodeListNews, encodeListNews } from '../../protocol/devices/list-exchange.ts'
import { NetworkSignatures, type SigningPair } from '../../protocol/devices/signatures.ts'
import { decodeCommand, NullMechanism } from '../../protocol/zmtp/mechanism.ts'
import { createCiphers } from '../../sim/world/ciphers.ts'
import { UsageError } from '../../src/errors.ts'
import { formatRecoveryKey, parseRecoveryKey } from '../../src/libraries/devices/recovery-key.ts'
import { signaturesOf, signingPairOf } from '../../src/node/devices/device-key.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import { expect, type Target } from './trial.ts'

const ciphers = createCiphers((count) => new Uint8Array(count))
const [paper, owner, reader] = [17, 18, 19].map((octet) =>
  signingPairOf(ciphers, new Uint8Array(32).fill(octet)),
) as [SigningPair, SigningPair, SigningPair]
const networkSignatures = new NetworkSignatures(signaturesOf(ciphers), toHex(paper.publicKey))
const device = toHex(reader.publicKey)
const STATEMENTS: readonly Statement[] = [
  {
    type: 'base',
    generation: 1,
    isEnforced: true,
    owners: [toHex(owner.publicKey)],
    kept: [device],
  },
  {
    type: 'grant',
    device,
    name: 'ä',
    roles: ['a', 'b'],
    nodes: ['c'],
    invitation: '',
    replaces: [device],
  },
  { type: 'role', name: 'a', rules: [{ right: 'call', pattern: 'x*y' }], replaces: [] },
  { type: 'revoke', device, name: 'ä' },
  { type: 'enforce' },
]
const ENTRIES = STATEMENTS.map((statement, index) =>
  listOf([]).decode(signEntry(networkSignatures, index === 0 ? paper : owner, statement)),
)

function listOf(entries: readonly Entry[]): DeviceList {
  const list = new DeviceList(ciphers.prove, networkSignatures.network)
  list.add(entries)
  return list
}

/** One side of a handshake, which checks whom it is asked to judge. */
function sideOf(side: Side, list: DeviceList): DeviceMechanism {
  const [pair, other] = side === 'client' ? [reader, owner] : [owner, reader]
  const prover = {
    prove: ciphers.prove,
    networkSignatures,
    list,
    pair,
    salt: new Uint8Array(16),
    via: undefined,
    boot: new Uint8Array(8),
    isInDoubt: false,
  }
  const mechanism = new DeviceMechanism({
    ...{ inner: new NullMechanism({ socketType: 'DEALER' }), side, prover, isContact: false },
    authorize: (claim) =>
      expect(
        claim === undefined || claim.id === toHex(other.publicKey),
        'only its owner proves a key',
      ),
  })
  mechanism.bind(new Uint8Array(64))
  return mechanism
}

export const devicesTarget: Target = statelessTarget('devices', (random, tally) => {
  const damaged = (bytes: Uint8Array): Uint8Array => inputOf(random, tally, bytes)

  const entry = attempt(() =>
    listOf([]).decode(damaged((ENTRIES[random.below(ENTRIES.length)] as Entry).bytes)),
  )
  if (entry !== undefined)
    listOf([ENTRIES[0] as Entry, entry]).effectiveRights.allows(
      { id: device, via: 'tab' },
      'call',
      'xy',
    )

  attempt(() =>
    decodeListNews(
      damaged(encodeListNews({ type: 'hash', hash: device, isSaved: true, isFinal: true })),
    ),
  )
  attempt(() =>
    decodeAdmission(
      damaged(encodeAdmission({ type: 'grant', keyText: 'key', entries: packEntries(ENTRIES) })),
    ),
  )
  attempt(() =>
    decodeAdmission(
      damaged(
        encodeAdmission({ type: 'device', id: device, signature: new Uint8Array(64), name: 'ä' }),
      ),
    ),
  )

  try {
    parseRecoveryKey(ciphers, fromUtf8(damaged(utf8(formatRecoveryKey(ciphers, paper.secretKey)))))
  } catch (error) {
    expect(error instanceof UsageError, 'a wrong recovery key is a UsageError')
  }

  const list = listOf(ENTRIES.slice(0, random.below(3)))
  const client = sideOf('client', listOf(ENTRIES))
  const server = sideOf('server', list)
  let turnsLeft = random.below(8)
  attempt(() => {
    for (const [from, to] of [
      [client, server],
      [server, client],
      [client, server],
    ] as const) {
      for (let body = from.pollCommand(); body; body = from.pollCommand()) {
        const command = decodeCommand(turnsLeft-- === 0 ? damaged(body) : body)
        if (command !== undefined) to.handleCommand(command)
      }
    }
  })

  expect(
    [...list.entries.keys()].every((id) => ENTRIES.some((one) => one.id === id)),
    'only signed entries count',
  )
})
