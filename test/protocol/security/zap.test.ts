import t from 'tap'
import { PlainClient, PlainServer } from '../../../protocol/security/plain.ts'
import {
  decodeZapReply,
  encodeZapRequest,
  ZapMechanism,
  zapUse,
} from '../../../protocol/security/zap.ts'
import { type Mechanism, NullMechanism } from '../../../protocol/zmtp/zmtp.ts'
import { clientOf, serverOf } from '../../support/curve.ts'
import { bytesOf, framesOf, textOf } from '../../support/patterns.ts'
import { connectionOf, exchange, outputOf, plain } from '../../support/zmtp.ts'

const inner = () => new NullMechanism({ socketType: 'PAIR' })
const plainClient = () => new PlainClient(inner(), bytesOf('bob'), bytesOf('pw'))
const command = (name: string, data = '') => ({ name, data: bytesOf(data) })
const PROPERTIES = '\x0bSocket-Type\0\0\0\x04PAIR'

function pairOf(server: Mechanism, client: Mechanism, types = ['PAIR', 'PAIR'] as const) {
  return [
    connectionOf({ socketType: types[0], mechanism: server }),
    connectionOf({ socketType: types[1], mechanism: client }),
  ] as const
}

function guardedPlain() {
  const server = new PlainServer(inner())
  const zap = new ZapMechanism(server, () => server.credentials)
  const pair = pairOf(zap, plainClient())
  return { zap, pair, first: exchange(pair) }
}

t.test('the commands of PLAIN are those of the RFC (zap.md 1.1 and 1.2)', async (t) => {
  const client = plainClient()
  const server = new PlainServer(inner())
  const next = (side: Mechanism) => textOf([side.pollCommand()!])
  t.equal(next(client), '\x05HELLO\x03bob\x02pw')
  server.handleCommand(command('HELLO', '\x03bob\x02pw'))
  t.same([next(server), textOf(server.credentials!)], ['\x07WELCOME', 'bob|pw'])
  client.handleCommand(command('WELCOME'))
  t.equal(next(client), `\x08INITIATE${PROPERTIES}`)
  server.handleCommand(command('INITIATE', PROPERTIES))
  t.equal(next(server), `\x05READY${PROPERTIES}`)
  client.handleCommand(command('READY', PROPERTIES))
  t.ok(client.peer && server.peer)
})

t.test('other commands end a handshake of PLAIN (zap.md 1.1 and 1.2)', async (t) => {
  t.throws(() => plainClient().handleCommand(command('READY')), { rule: 'zap.md 1.1' })
  t.throws(() => plainClient().handleCommand(command('WELCOME', '!')), { rule: 'zap.md 1.1' })
  const hear = (name: string, data: string) => () =>
    new PlainServer(inner()).handleCommand(command(name, data))
  t.throws(hear('INITIATE', PROPERTIES), { rule: 'zap.md 1.1' })
  for (const data of ['', '\x03bob', '\x03bob\x03pw', '\x03bob\x01pw']) {
    t.throws(hear('HELLO', data), { rule: 'zap.md 1.2' })
  }
})

t.test('a request describes the peer (zap.md 2.1)', async (t) => {
  const request = encodeZapRequest({
    domain: bytesOf('lab'),
    address: '127.0.0.1',
    identity: bytesOf('us'),
    mechanism: 'PLAIN',
    credentials: framesOf('bob|pw'),
  })
  t.equal(textOf(request), '|1.0|1|lab|127.0.0.1|us|PLAIN|bob|pw')
})

t.test('each fault of a reply has its verdict (zap.md 2.2)', async (t) => {
  for (const [reply, verdict] of [
    [`|1.0|1|200|OK|bob|${PROPERTIES}`, '200'],
    ['|1.0|1|500|||', '500'],
    ['|1.0|1|200|OK|', 'MALFORMED_REPLY'],
    ['!|1.0|1|200|||', 'MALFORMED_REPLY'],
    ['|2.0|1|200|||', 'BAD_VERSION'],
    ['|1.0|2|200|||', 'BAD_REQUEST_ID'],
    ['|1.0|1|201|||', 'INVALID_STATUS_CODE'],
    ['|1.0|1|200|||\x09a', 'INVALID_METADATA'],
  ] as const) {
    t.equal(decodeZapReply(framesOf(reply)), verdict)
  }
})

t.test('a handshake waits for the handler (zap.md 2.3)', async (t) => {
  const { zap, pair, first } = guardedPlain()
  t.same(first, { left: [], right: [] })
  t.same([textOf(zap.pollCredentials()!), zap.pollCredentials()], ['bob|pw', undefined])
  t.throws(() => zap.handleCommand(command('INITIATE', PROPERTIES)), { rule: 'zap.md 2.3' })
  zap.decide('200')
  pair[0].pollEvent(0)
  const { left, right } = exchange(pair)
  t.same([...left, ...right].map(plain), ['ready -', 'ready -'])
})

t.test('NULL and CURVE wait for the handler too (zap.md 2.3)', async (t) => {
  const curve = serverOf()
  for (const [zap, client] of [
    [
      new ZapMechanism(new NullMechanism({ socketType: 'ROUTER' }), () => []),
      new NullMechanism({ socketType: 'DEALER' }),
    ],
    [new ZapMechanism(curve, () => curve.peer && []), clientOf()],
  ] as const) {
    const pair = pairOf(zap, client, ['ROUTER', 'DEALER'] as never)
    t.same(exchange(pair), { left: [], right: [] })
    t.throws(() => zap.handleCommand(command('READY')), { rule: 'zap.md 2.3' })
    zap.decide('200')
    t.equal(pair[0].pollEvent(0)?.type, 'ready')
    exchange(pair)
    pair[1].send(framesOf('a'))
    t.same(exchange(pair).left.map(plain), ['message 61'])
  }
})

t.test('only a final refusal is sent, as three digits (zap.md 2.4)', async (t) => {
  for (const verdict of ['300', '400', '500', 'BAD_VERSION', 'NO_HANDLER'] as const) {
    const { zap, pair } = guardedPlain()
    zap.decide(verdict)
    t.match(pair[0].pollEvent(0), { type: 'closed', error: { verdict } })
    const reasons = exchange(pair).right.map((event) => Reflect.get(event, 'error').reason)
    t.same(reasons, verdict === '400' || verdict === '500' ? [verdict] : [])
  }
})

t.test('PLAIN spells its refusal as libzmq reads it (zmtp.md 6.4)', async (t) => {
  const { zap, pair } = guardedPlain()
  zap.decide('400')
  pair[0].pollEvent(0)
  t.equal(textOf([outputOf(pair[0])]), '\x04\x09^RROR\x03400')
})

t.test('mechanism and domain decide whether a handler is needed (zap.md 2.5)', async (t) => {
  const uses = (mechanism: string) =>
    [false, true]
      .flatMap((hasDomain) =>
        [false, true].map((enforcesDomain) => zapUse(mechanism, { hasDomain, enforcesDomain })),
      )
      .join(' ')
  t.equal(uses('NULL'), 'none none optional required')
  t.equal(uses('PLAIN'), 'required required required required')
  t.equal(uses('CURVE'), 'optional none optional required')
})
