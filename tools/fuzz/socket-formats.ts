/**
 * What sockets read beside ZMTP: addresses, topics, the commands of PLAIN, and the replies of ZAP
 * handlers.
 */

import { fromUtf8, NO_BYTES, utf8 } from '../../protocol/base/bytes.ts'
import { PlainClient, PlainServer } from '../../protocol/security/plain.ts'
import { decodeZapReply } from '../../protocol/security/zap.ts'
import {
  formatTcpAddress,
  parseTcpAddress,
  splitAddress,
} from '../../protocol/sockets/addresses.ts'
import { SocketError } from '../../protocol/sockets/errors.ts'
import { TopicTree } from '../../protocol/sockets/topics.ts'
import { decodeCommand, type Mechanism, NullMechanism } from '../../protocol/zmtp/mechanism.ts'
import { inputOf, statelessTarget } from './decoders.ts'
import type { Random } from './random.ts'
import { expect, hex, ruleOf, same, type Tally, type Target } from './trial.ts'

const HOSTS = [
  '*',
  '127.0.0.1',
  'lo',
  'a.example',
  '[::1]',
  '::1',
  '[fe80::1%lo]',
  '[::ffff:127.0.0.1]',
  '[]',
  '',
]
const PORTS = ['*', '0', '1', '5555', '65535', '65536', '-1', '']

export const addressesTarget: Target = statelessTarget('addresses', (random, tally) => {
  const text = `tcp://${random.pick(HOSTS)}:${random.pick(PORTS)}`
  const input = fromUtf8(inputOf(random, tally, utf8(text)))
  const use = random.pick(['bind', 'connect'] as const)
  const read = (address: string) => parseTcpAddress(splitAddress(address).path, use)
  let found: ReturnType<typeof read>
  try {
    found = read(input)
  } catch (error) {
    if (error instanceof SocketError && error.code === 'EINVAL') return
    throw error
  }
  const { host, port } = found
  expect(Number.isInteger(port) && port >= 0 && port <= 0xffff, 'a port has 16 bits')
  expect(use === 'bind' || (host !== '*' && port > 0), 'no wildcard is dialled')
  const again = read(formatTcpAddress(found))
  expect(again.host === host && again.port === port, 'a formatted address is read the same way')
})

/** Few letters, so that topics often begin alike. */
export function topicOf(random: Random): Uint8Array {
  return Uint8Array.from({ length: random.below(5) }, () => 97 + random.below(2))
}

export const topicsTarget: Target = {
  name: 'topics',
  share: 1,
  stepsMax: 200,
  begin(_random, tally) {
    const tree = new TopicTree<string>()
    const model = new Set<string>()
    const step = (random: Random): void => {
      const topic = inputOf(random, tally, topicOf(random), 16)
      const key = hex(topic).replace('-', '')
      expect(tree.get(topic) === (model.has(key) ? key : undefined), 'a topic has its value')
      const found: string[] = []
      tree.some(topic, (value) => found.push(value) < 0)
      const matching = [...model].filter((other) => key.startsWith(other)).sort()
      expect(
        found.length === matching.length && found.join() === matching.join(),
        'each topic that matches is found once',
      )
      if (random.once(2)) {
        tree.set(topic, key)
        model.add(key)
      } else {
        tree.delete(topic)
        model.delete(key)
      }
    }
    return { over: false, step, end() {} }
  },
}

export const plainTarget: Target = statelessTarget('plain', (random, tally) => {
  const username = topicOf(random)
  const password = new Uint8Array(random.pick([0, 8, 255]))
  const client = new PlainClient(new NullMechanism({ socketType: 'REQ' }), username, password)
  const server = new PlainServer(new NullMechanism({ socketType: 'REP' }))
  const isWhole = [1, 2].every(
    () => pass(random, tally, client, server) && pass(random, tally, server, client),
  )
  expect(server.peer === undefined || server.credentials !== undefined, 'a peer has logged in')
  if (!isWhole) return
  const [name = NO_BYTES, secret = NO_BYTES] = server.credentials ?? []
  expect(same(name, username) && same(secret, password), 'the login arrives')
  expect(client.peer !== undefined && server.peer !== undefined, 'four commands end the handshake')
})

/**
 * Passes the next command, perhaps changed.
 * @returns whether it was unchanged.
 */
function pass(random: Random, tally: Tally, from: Mechanism, to: Mechanism): boolean {
  const body = from.pollCommand() ?? NO_BYTES
  const input = inputOf(random, tally, body, 4)
  const command = decodeCommand(input)
  const rule = command && ruleOf(() => to.handleCommand(command))
  expect(rule === undefined || !same(input, body), 'an unchanged command is accepted')
  return same(input, body)
}

export const zapTarget: Target = statelessTarget('zap', (random, tally) => {
  const status = random.pick(['200', '300', '400', '500'])
  const reply = ['', '1.0', '1', status, 'text', 'user', '\x01a\0\0\0\x01b'].map(utf8)
  const frames = reply.map((frame) => inputOf(random, tally, frame, 8))
  if (random.once(8))
    frames.splice(random.below(7), random.below(2), ...reply.slice(random.below(8)))
  const verdict = decodeZapReply(frames)
  const hasHead = [0, 1, 2].every((at) => same(frames[at] ?? utf8('?'), reply[at] as Uint8Array))
  const isAccepting = hasHead && frames.length === 7 && same(frames[3] as Uint8Array, utf8('200'))
  expect(verdict !== '200' || isAccepting, 'only a whole reply with 200 accepts a peer')
  if (frames.length === 7 && frames.every((frame, at) => frame === reply[at])) {
    expect(verdict === status, 'the status of a whole reply is the verdict')
  }
})
