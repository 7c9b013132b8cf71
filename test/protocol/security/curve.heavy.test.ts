import fc from 'fast-check'
import t from 'tap'
import type { Ciphers } from '../../../protocol/security/ciphers.ts'
import { type Command, NullMechanism, type SocketType } from '../../../protocol/zmtp/mechanism.ts'
import {
  AcceptingMechanism,
  DiallingMechanism,
  TOKEN_BYTES,
} from '../../../protocol/zmtp/session-mechanism.ts'
import { ZMTP_LIMITS } from '../../../protocol/zmtp/zmtp.ts'
import { encodeIdentity } from '../../../protocol/zre/zre.ts'
import { givenCiphers, testCiphers } from '../../support/ciphers.ts'
import {
  ALICE,
  BOB,
  CURVE_VECTORS,
  clientOf,
  commandOf,
  connectionWith,
  EVE,
  joining,
  serverOf,
  shake,
} from '../../support/curve.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { concat, pattern } from '../../support/octets.ts'
import { findVector, framesOf, fromHex, toHex } from '../../support/vectors.ts'
import { connectionOf, exchange, plain } from '../../support/zmtp.ts'

/** The sessions of libzmq and C Zyre: the socket types, and the identity of the client. */
const SESSIONS: readonly (readonly [string, SocketType, SocketType, string])[] = [
  ['dealer-router', 'DEALER', 'ROUTER', toHex(new TextEncoder().encode('c1'))],
  ['sub-pub', 'SUB', 'PUB', ''],
  ['zyre-alice-to-bob', 'DEALER', 'ROUTER', '01b51b38e0aa87414e9b9b48cf94a13ec3'],
]

/** The body of the only frame in a captured vector. */
function captured(name: string): Uint8Array {
  const [body] = framesOf(findVector(CURVE_VECTORS, name).bytes)
  return body as Uint8Array
}

/** Both sides of a captured session, with its keys and random bytes. */
function sidesOf([session, client, server, identity]: (typeof SESSIONS)[number]) {
  const { decoded } = findVector(CURVE_VECTORS, `${session}-keys`)
  const keysOf = (side: string) => ({
    publicKey: fromHex(decoded[`${side}_transient_public`]),
    secretKey: fromHex(decoded[`${side}_transient_secret`]),
  })
  const random = (...names: string[]) => names.map((name) => fromHex(decoded[name]))
  return {
    client: clientOf({
      records: false,
      ciphers: givenCiphers(random('vouch_nonce'), [keysOf('client')]),
      inner: new NullMechanism({ socketType: client, identity: fromHex(identity) }),
    }),
    server: serverOf({
      ciphers: givenCiphers(random('cookie_key', 'cookie_nonce', 'welcome_nonce'), [
        keysOf('server'),
      ]),
      inner: new NullMechanism({ socketType: server }),
    }),
  }
}

t.test('the handshake has the same bytes as that of libzmq (curve.md 2.1 and 2.2)', async (t) => {
  for (const session of SESSIONS) {
    const { client, server } = sidesOf(session)
    const sent: string[] = []
    for (const [from, to] of [
      [client, server],
      [server, client],
      [client, server],
      [server, client],
    ] as const) {
      const body = from.pollCommand() as Uint8Array
      sent.push(toHex(body))
      to.handleCommand({
        name: new TextDecoder().decode(body.subarray(1, 1 + (body[0] as number))),
        data: body.subarray(1 + (body[0] as number)),
      })
    }

    const names = ['hello', 'welcome', 'initiate', 'ready']
    t.same(
      sent,
      names.map((name) => toHex(captured(`${session[0]}-${name}`))),
      session[0],
    )
    t.ok(client.peer && server.peer)
  }
})

t.test(
  'captured messages are opened, and sealed to the same bytes (curve.md 5.1 and 5.2)',
  async (t) => {
    for (const session of SESSIONS) {
      const { client, server } = sidesOf(session)
      shake(client, server)
      const messages = CURVE_VECTORS.vectors.filter(({ name }) =>
        name.startsWith(`${session[0]}-message`),
      )
      t.ok(messages.length > 2)
      for (const { name, bytes, direction, decoded } of messages) {
        const [from, to] = direction.startsWith('client') ? [client, server] : [server, client]
        const frames = joining(to.seal).open(bytes.slice(), 1_000)
        const flags = (decoded.more ? 1 : 0) | (decoded.command ? 4 : 0) | (decoded.zmtp_flags & 2)
        t.equal(frames[0], decoded.plain_is ? flags : flags & ~2, name)
        if (decoded.plain !== undefined) t.same(framesOf(frames), [fromHex(decoded.plain)], name)
        t.equal(toHex(joining(from.seal).seal(frames)), toHex(bytes), name)
      }
    }
  },
)

t.test('each connection has new transient keys (curve.md 2.4)', async (t) => {
  const hello = () => toHex(commandOf(clientOf()).data.subarray(74, 106))
  t.not(hello(), hello())
  const client = clientOf()
  const command = commandOf(client)
  const welcome = () => {
    const server = serverOf({ ciphers: givenCiphers([pattern(32), pattern(16), pattern(16)]) })
    server.handleCommand(command)
    return commandOf(server)
  }
  t.throws(welcome, /more randomness/, 'the server draws keys, too')
})

t.test(
  'a node with another key is refused on either side (curve.md 4.1, 4.2 and 4.4)',
  async (t) => {
    t.throws(() => shake(clientOf({ serverKey: EVE.publicKey }), serverOf()), {
      rule: 'curve.md 4.1',
    })
    t.throws(() => shake(clientOf({ keyPair: EVE }), serverOf()), {
      rule: 'curve.md 4.4',
      message: /has a key that this node does not accept/,
    })
    const stolen = { publicKey: ALICE.publicKey, secretKey: EVE.secretKey }
    t.throws(() => shake(clientOf({ keyPair: stolen }), serverOf()), {
      rule: 'curve.md 4.4',
      message: /does not own the key/,
    })
    const client = clientOf()
    const eve = serverOf({ keyPairs: [EVE] })
    const forEve = clientOf({ serverKey: EVE.publicKey })
    client.pollCommand()
    eve.handleCommand(commandOf(forEve))
    t.throws(() => client.handleCommand(commandOf(eve)), { rule: 'curve.md 4.2' })
  },
)

t.test('a server may have several keys, and decide about clients itself', async (t) => {
  const seen: string[] = []
  const clients = (key: Uint8Array) => {
    seen.push(toHex(key))
    return true
  }
  for (const serverKey of [BOB.publicKey, EVE.publicKey]) {
    const client = clientOf({ serverKey })
    const server = serverOf({ keyPairs: [BOB, EVE], clients })
    shake(client, server)
    t.ok(client.peer && server.peer)
  }
  t.same(seen, [toHex(ALICE.publicKey), toHex(ALICE.publicKey)])
})

t.test('weak public keys are refused (curve.md 2.3)', async (t) => {
  const client = clientOf({ serverKey: new Uint8Array(32) })
  t.throws(() => client.pollCommand(), { rule: 'curve.md 2.3' })
  const weaken = ({ name, data }: Command) => ({ name, data: data.slice().fill(0, 74, 106) })
  t.throws(() => shake(clientOf(), serverOf(), weaken), { rule: 'curve.md 2.3' })
})

t.test('another version is refused, and the padding is ignored (curve.md 4.1)', async (t) => {
  const changed = (place: number) => (command: Command) => {
    if (command.name !== 'HELLO') return command
    return { name: 'HELLO', data: command.data.map((octet, at) => (at === place ? 9 : octet)) }
  }
  for (const place of [0, 1]) {
    t.throws(() => shake(clientOf(), serverOf(), changed(place)), {
      rule: 'curve.md 4.1',
      message: /the peer speaks CURVE (9.0|1.9), we need 1.0/,
    })
  }
  const server = serverOf()
  shake(clientOf(), server, changed(40))
  t.ok(server.peer)
})

t.test('a recorded handshake cannot be repeated (curve.md 4.3 and 4.5)', async (t) => {
  const recorded = new Map<string, Command>()
  shake(clientOf(), serverOf(), (command) => {
    recorded.set(command.name, command)
    return command
  })
  const again = (name: string) => (command: Command) =>
    command.name === name ? (recorded.get(name) as Command) : command
  t.throws(() => shake(clientOf(), serverOf(), again('INITIATE')), { rule: 'curve.md 4.3' })
  t.throws(() => shake(clientOf(), serverOf(), again('READY')), { rule: 'curve.md 4.5' })
  t.throws(() => shake(clientOf(), serverOf(), again('WELCOME')), { rule: 'curve.md 4.2' })
  const server = serverOf()
  server.handleCommand(recorded.get('HELLO') as Command)
  t.throws(() => server.handleCommand(recorded.get('INITIATE') as Command), {
    rule: 'curve.md 4.3',
  })
})

t.test('commands in another order are refused', async (t) => {
  const other = ({ data }: Command) => ({ name: 'READY\u001b', data })
  t.throws(() => shake(clientOf(), serverOf(), other), {
    rule: 'curve.md 4.1',
    message: 'the peer sent "READY\\u001b" instead of HELLO (curve.md 4.1)',
  })
})

t.test('properties obey the rules of NULL (curve.md 4.7)', async (t) => {
  const others = new Map(Array.from({ length: 64 }, (_, index) => [`X-${index}`, pattern(1)]))
  const inner = new NullMechanism({ socketType: 'DEALER', others })
  t.throws(() => shake(clientOf({ inner }), serverOf()), { rule: 'zmtp.md 4.3' })
})

t.test('whatever is changed or missing in a handshake ends it (curve.md 2.5)', async (t) => {
  // Multiplication takes nearly all of the time, so each pair of keys is multiplied once.
  const pairs = { client: testCiphers.createKeyPair(), server: testCiphers.createKeyPair() }
  const shared = new Map<string, Uint8Array | undefined>()
  const agree: Ciphers['agree'] = (ours, theirs) => {
    const keys = `${toHex(ours.secretKey)} ${toHex(theirs)}`
    if (!shared.has(keys)) shared.set(keys, testCiphers.agree(ours, theirs))
    return shared.get(keys)
  }
  const ciphersOf = (side: 'client' | 'server') => ({
    ciphers: { ...testCiphers, agree, createKeyPair: () => pairs[side] },
  })

  const secrets = [ALICE, BOB].flatMap((keys) => [keys.publicKey, keys.secretKey]).map(toHex)
  const isRefused = (name: string, change: (data: Uint8Array) => Uint8Array) => {
    try {
      shake(clientOf(ciphersOf('client')), serverOf(ciphersOf('server')), (command) =>
        command.name === name ? { name, data: change(command.data) } : command,
      )
    } catch (error) {
      const { rule, message } = error as { rule?: string; message: string }
      return rule?.startsWith('curve.md') && !secrets.some((secret) => message.includes(secret))
    }
    return false
  }

  const names = fc.constantFrom('HELLO', 'WELCOME', 'INITIATE', 'READY')
  const places = fc.record({ name: names, place: fc.nat(), bit: fc.nat(7) })
  holds(t, 'a flipped bit', places, ({ name, place, bit }) =>
    isRefused(name, (data) => {
      const copy = data.slice()
      // The padding of HELLO may have any value.
      const at = name === 'HELLO' ? 74 + (place % (data.length - 74)) : place % data.length
      copy[at] = (copy[at] as number) ^ (1 << bit)
      return copy
    }),
  )

  holds(t, 'a command that is cut off', places, ({ name, place }) =>
    isRefused(name, (data) => data.slice(0, place % data.length)),
  )

  holds(t, 'a command with more bytes', places, ({ name, place }) =>
    isRefused(name, (data) => concat(data, pattern(1 + (place % 200)))),
  )
})

t.test('a contact continues over an encrypted connection (curve.md 4.6)', async (t) => {
  const token = 'M'.repeat(TOKEN_BYTES)
  const uuid = '5e046b7c39654633a13df01cc5a01512'
  const { prove, random } = testCiphers
  const options = { identity: encodeIdentity(uuid), prove, random }
  const mechanisms = () => {
    const dialling = new DiallingMechanism(options, { token, received: 5 })
    const sessionWith = () => ({ token, received: 2 })
    const accepting = new AcceptingMechanism({ ...options, sessionWith })
    return { dialling, accepting }
  }
  const { dialling, accepting } = mechanisms()
  const names: string[] = []
  const look = (command: Command) => {
    names.push(command.name)
    return command
  }
  shake(clientOf({ inner: dialling }), serverOf({ inner: accepting }), look)
  t.same(names, ['HELLO', 'WELCOME', 'INITIATE', 'READY', 'MESSAGE'])
  t.match(dialling.agreement, { continues: true, told: 5, read: 2 })
  t.match(accepting.agreement, { continues: true, told: 2, read: 5 })

  const others = mechanisms()
  const client = clientOf({ inner: others.dialling, records: false })
  const server = serverOf({ inner: others.accepting })
  t.throws(
    () =>
      shake(client, server, (command) => {
        if (command.name !== 'MESSAGE') return command
        const message = joining(client.seal).seal(Uint8Array.of(0, 1, 65))
        return { name: 'MESSAGE', data: message.subarray(10) }
      }),
    { rule: 'curve.md 4.6' },
  )
})

t.test('two Lyre nodes use records, if both know them (curve.md 6.1)', async (t) => {
  const inner = () => {
    const others = new Map([['X-LYRE-RECORDS', new TextEncoder().encode('2')]])
    return new NullMechanism({ socketType: 'DEALER', others })
  }

  const { record, ...withoutRecords } = testCiphers
  t.ok(record)

  for (const [name, client, server, usesRecords] of [
    ['both', clientOf(), serverOf(), true],
    ['no cipher', clientOf(), serverOf({ ciphers: withoutRecords }), false],
    ['only the client', clientOf(), serverOf({ records: false }), false],
    ['only the server', clientOf({ records: false }), serverOf(), false],
    ['another version', clientOf({ records: false, inner: inner() }), serverOf(), false],
  ] as const) {
    shake(client, server)
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      const sealed = joining(from.seal).seal(fromHex('000141'))
      t.equal(sealed.length, usesRecords ? 2 + 3 + 16 : 2 + 33 + 1, name)
      t.equal(toHex(joining(to.seal).open(sealed, 10)), '000141', name)
    }

    const answered = client.peer?.has('x-lyre-records')
    t.equal(answered, usesRecords, 'nobody is answered who did not ask')
  }
})

t.test('a peer without encryption is refused (curve.md 3.1)', async (t) => {
  for (const [mechanism, socketType] of [
    [clientOf(), 'ROUTER'],
    [serverOf(), 'DEALER'],
  ] as const) {
    const open = connectionOf({ socketType })
    const { left, right } = exchange([connectionWith(mechanism), open])
    t.same([...left, ...right].map(plain), ['closed zmtp.md 2.4', 'closed zmtp.md 2.4'])
  }
})

t.test('two connections speak through CURVE, and a refused one learns why', async (t) => {
  const alice = connectionWith(clientOf())
  const bob = connectionWith(serverOf())
  t.same(exchange([alice, bob]).right.map(plain), ['ready 0102'])
  alice.send([pattern(3), pattern(100_000)])
  alice.ping(pattern(2))
  bob.send([pattern(1)])
  const { left, right } = exchange([alice, bob])
  t.same(left.map(plain), [`message 00`, 'pong 0001'])
  t.match(
    right,
    wholeList([{ type: 'message', frames: wholeList([pattern(3), pattern(100_000)]) }]),
  )

  const eve = connectionWith(clientOf({ keyPair: EVE }))
  const [refused] = exchange([eve, connectionWith(serverOf())]).left
  t.match(refused, { error: { message: /the peer has a key that this node does not accept/ } })
  const late = connectionWith(serverOf())
  late.handleTimeout(ZMTP_LIMITS.handshakeTimeoutMs)
  t.equal(late.pollEvent(0)?.type, 'closed')
})

t.test(
  'a HELLO without zeros, and reserved flags, are refused (curve.md 4.1 and 5.2)',
  async (t) => {
    const changing = (purpose: string, change: (content: Uint8Array) => Uint8Array): Ciphers => {
      const seal: Ciphers['box']['seal'] = (content, nonce, key) =>
        testCiphers.box.seal(
          Buffer.from(nonce).includes(purpose) ? change(content) : content,
          nonce,
          key,
        )
      return { ...testCiphers, box: { ...testCiphers.box, seal } }
    }
    const sevens = changing('HELLO', (content) => content.map(() => 7))
    t.throws(() => shake(clientOf({ ciphers: sevens }), serverOf()), /64 zeros/)
    const flagged = changing('MESSAGE', (content) => Uint8Array.of(4, ...content.subarray(1)))
    const client = clientOf({ ciphers: flagged, records: false })
    const server = serverOf()
    shake(client, server)
    t.throws(() => joining(server.seal).open(joining(client.seal).seal(Uint8Array.of(0, 1, 42))), {
      rule: 'curve.md 5.2',
    })
  },
)

t.test(
  'nothing is written to a connection whose key has ended, even if it comes back',
  async (t) => {
    let isValid = true
    const client = clientOf({ isValid: () => isValid })
    const server = serverOf()
    shake(client, server)
    isValid = false
    t.ok(client.seal.hasLapsed)
    isValid = true
    const written = joining(client.seal).seal(Uint8Array.of(0, 1, 42))
    t.match(Buffer.from(written).toString('latin1'), /ERROR.the key of the connection/)
    t.throws(() => joining(server.seal).open(written), { name: 'WireError' })
    t.throws(() => client.seal.open(100), /no longer valid/)
  },
)
