/**
 * Cases of PLAIN, CURVE and ZAP. The test itself is the ZAP handler, through a REP in the process
 * of the server.
 */

import type { Test } from 'tap'
import { curveKeyPair } from 'zeromq'
import { decodeZ85 } from '../../../protocol/security/certificate.ts'
import { assertFrames, MESSAGE } from './messages.ts'
import type { Frames, Options, Remote } from './remote.ts'

interface Client {
  readonly options: Options
  /** What the ZAP handler gets. */
  readonly credentials: Frames
}

interface Mechanism {
  readonly name: string
  readonly server: Options
  readonly admitted: Client
  readonly refused: Client
}

const SERVER_KEYS = curveKeyPair()
const CURVE_SERVER = { curveServer: true, curveSecretKey: SERVER_KEYS.secretKey }
/** Each client tries once, so the handler gets one request for each. */
const ONCE = { reconnectInterval: -1 }

function plainClient(plainUsername: string, plainPassword: string): Client {
  return { options: { plainUsername, plainPassword }, credentials: [plainUsername, plainPassword] }
}

function curveClient(curveServerKey = SERVER_KEYS.publicKey): Client {
  const { publicKey, secretKey } = curveKeyPair()
  return {
    options: { curveServerKey, curvePublicKey: publicKey, curveSecretKey: secretKey },
    credentials: [decodeZ85(publicKey) as Uint8Array],
  }
}

export const MECHANISMS: readonly Mechanism[] = [
  {
    name: 'NULL',
    server: {},
    admitted: { options: {}, credentials: [] },
    refused: { options: {}, credentials: [] },
  },
  {
    name: 'PLAIN',
    server: { plainServer: true },
    admitted: plainClient('ada', 'right'),
    refused: plainClient('ada', 'wrong'),
  },
  { name: 'CURVE', server: CURVE_SERVER, admitted: curveClient(), refused: curveClient() },
]

/** The handler refuses one client and admits the next. */
export async function authenticate(
  t: Test,
  mechanism: Mechanism,
  serving: Remote,
  calling: Remote,
): Promise<void> {
  const handler = await serving.open('REP')
  await handler.bind('inproc://zeromq.zap.01')
  const server = await serving.open('ROUTER', { ...mechanism.server, zapDomain: 'garden' })
  const endpoint = await server.bind()

  async function call({ options, credentials }: Client, routingId: string, status: string) {
    const client = await calling.open('DEALER', { ...options, ...ONCE, routingId })
    await client.connect(endpoint)
    await client.send(MESSAGE)
    const [version = '', id = '', ...request] = await handler.receive()
    const wanted = ['1.0', 'garden', '127.0.0.1', '', mechanism.name, ...credentials]
    assertFrames(t, [version, ...request], wanted, 'the request to the handler')
    await handler.send([version, id, status, 'a reason', '', ''])
    return client
  }

  const refused = await call(mechanism.refused, 'eve', '400')
  await refused.reports('handshake:error:auth')
  await server.reports('handshake:error:auth')
  const admitted = await call(mechanism.admitted, 'ada', '200')
  assertFrames(t, await server.receive(), ['ada', ...MESSAGE], 'only the admitted client is heard')
  await server.send(['ada', ...MESSAGE])
  assertFrames(t, await admitted.receive(), MESSAGE, 'and gets its answer')
}

/** Without a handler, a CURVE server admits each client that knows its key. */
export async function encrypt(t: Test, serving: Remote, calling: Remote): Promise<void> {
  const publisher = await serving.open('XPUB', CURVE_SERVER)
  const endpoint = await publisher.bind()
  const strangers = [curveClient(curveKeyPair().publicKey), plainClient('ada', 'right')]
  for (const options of [{}, ...strangers.map((stranger) => stranger.options)]) {
    const stranger = await calling.open('SUB', { ...options, ...ONCE })
    await stranger.subscribe('secret')
    await stranger.connect(endpoint)
    await stranger.reports('disconnect')
  }
  const subscriber = await calling.open('SUB', curveClient().options)
  await subscriber.subscribe('news')
  await subscriber.connect(endpoint)
  assertFrames(t, await publisher.receive(), ['\x01news'], 'no stranger has subscribed')
  await publisher.send(MESSAGE)
  assertFrames(t, await subscriber.receive(), MESSAGE, 'the message')
}
