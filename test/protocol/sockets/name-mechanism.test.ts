/** The name in the handshake of a sealed socket. */

import t from 'tap'
import { NAME_REFUSAL, NameMechanism } from '../../../protocol/sockets/name-mechanism.ts'
import {
  type Command,
  decodeCommand,
  type Mechanism,
  NullMechanism,
} from '../../../protocol/zmtp/mechanism.ts'

const plain = (): Mechanism => new NullMechanism({ socketType: 'PAIR' })
const dialling = (dialled: string): Mechanism => new NameMechanism(plain(), { dialled })
const binding = (bound: string): Mechanism =>
  new NameMechanism(plain(), { hasBound: (name) => name === bound })

/** @returns whether both sides have accepted the other. */
function meet(client: Mechanism, server: Mechanism): boolean {
  server.handleCommand(decodeCommand(client.pollCommand() as Uint8Array) as Command)
  client.handleCommand(decodeCommand(server.pollCommand() as Uint8Array) as Command)
  const isDone = client.pollCommand() === undefined && server.pollCommand() === undefined
  return isDone && client.peer !== undefined && server.peer !== undefined
}

t.test('only the name that was bound is accepted (names.md 3.1, 3.2)', async (t) => {
  t.ok(meet(dialling('tür'), binding('tür')))
  for (const name of ['lamp', 'Tür', 'tü', '']) {
    const server = binding('tür')
    t.throws(() => meet(dialling(name), server), { rule: 'names.md 3.2', reason: NAME_REFUSAL })
    t.equal(server.peer, undefined)
  }
})

t.test('a socket that names nothing is refused (names.md 3.2)', async (t) => {
  t.throws(() => meet(plain(), binding('door')), { message: /another name/ })
})
