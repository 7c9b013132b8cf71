import t, { type Test } from 'tap'
import { encodeZ85 } from '../../../../protocol/security/certificate.ts'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { ANY_PORT, eventOf, join, read, socketsOf } from '../../../support/sockets.ts'

const SERVER = zmq.curveKeyPair()
const CLIENT = zmq.curveKeyPair()
const SIDES = {
  NULL: [{}, {}],
  PLAIN: [{ plainServer: true }, { plainUsername: 'bob', plainPassword: 'pw' }],
  CURVE: [
    { curveServer: true, curveSecretKey: SERVER.secretKey },
    { curveServerKey: SERVER.publicKey, curveSecretKey: CLIENT.secretKey },
  ],
} as const

function sidesOf(t: Test, mechanism: keyof typeof SIDES) {
  const open = socketsOf(t)
  const server = open(zmq.Pull, { ...SIDES[mechanism][0], zapDomain: 'lab' })
  const client = open(zmq.Push, SIDES[mechanism][1])
  /**
   * Answers one request.
   * @returns its frames behind the id.
   */
  const answer = async (status: string): Promise<Buffer[]> => {
    const handler = open(zmq.Reply)
    handler.bindSync('inproc://zeromq.zap.01')
    const [version, id, ...rest] = await handler.receive()
    await handler.send([version!, id!, status, null, null, null])
    return rest
  }
  return { server, client, answer }
}

for (const [mechanism, credentials] of [
  ['NULL', []],
  ['PLAIN', ['bob', 'pw']],
  ['CURVE', [CLIENT.publicKey]],
] as const) {
  t.test(`the ZAP handler admits a peer with ${mechanism}`, async (t) => {
    const { server, client, answer } = sidesOf(t, mechanism)
    const asked = answer('200')
    await join(ANY_PORT, server, client)
    await client.send('a')
    t.equal(await read(server), 'a')
    const texts = (await asked).map((frame) =>
      frame.length === 32 ? encodeZ85(frame) : `${frame}`,
    )
    t.same(texts, ['lab', '127.0.0.1', '', mechanism, ...credentials])
  })

  t.test(`a peer with ${mechanism} that is refused learns why, and waits`, async (t) => {
    const { server, client, answer } = sidesOf(t, mechanism)
    const all = Promise.all([
      eventOf(server, 'handshake:error:auth'),
      eventOf(client, 'handshake:error:auth'),
      eventOf(client, 'connect:retry'),
      answer('400'),
    ])
    await join(ANY_PORT, server, client)
    await client.send('a')
    const refused = { error: { status: 400 } }
    t.match(await all, [refused, refused, { interval: 1_000 }])
    t.notOk(server.readable)
  })
}

t.test('without a handler, CURVE admits each client and PLAIN none', async (t) => {
  const curve = sidesOf(t, 'CURVE')
  await join(ANY_PORT, curve.client, curve.server)
  await curve.client.send('a')
  t.equal(await read(curve.server), 'a')
  const plain = sidesOf(t, 'PLAIN')
  const failed = eventOf(plain.server, 'handshake:error:other')
  await join(ANY_PORT, plain.server, plain.client)
  t.equal((await failed).error.code, 'EFAULT')
})

t.test('another mechanism or server key is an error of the protocol', async (t) => {
  for (const [options, code] of [
    [{}, 'ERR_ZMTP_MECHANISM_MISMATCH'],
    [{ ...SIDES.CURVE[1], curveServerKey: CLIENT.publicKey }, 'ERR_ZMTP_CRYPTOGRAPHIC'],
  ] as const) {
    const { server } = sidesOf(t, 'CURVE')
    const failed = eventOf(server, 'handshake:error:protocol')
    await join(ANY_PORT, server, socketsOf(t)(zmq.Push, options))
    t.equal((await failed).error.code, code)
  }
})

t.test('an empty or missing option does not switch security off', async (t) => {
  const open = socketsOf(t)
  for (const side of SIDES.CURVE) {
    const others = { plainServer: false, plainUsername: null, curveServer: 'curveServer' in side }
    t.equal(open(zmq.Push, { ...side, ...others }).securityMechanism, 'curve')
  }
  t.throws(() => open(zmq.Push, { curveServerKey: undefined }), TypeError)
})
