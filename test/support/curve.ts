/** Helpers for all tests of CURVE: keys, captured handshakes, and both sides of a connection. */

import { readFileSync } from 'node:fs'
import type { KeyPair } from '../../protocol/security/ciphers.ts'
import {
  CurveClient,
  type CurveClientOptions,
  CurveServer,
  type CurveServerOptions,
} from '../../protocol/security/curve.ts'
import {
  type Command,
  decodeCommand,
  type Mechanism,
  type Seal,
} from '../../protocol/zmtp/mechanism.ts'
import { NullMechanism, ZMTP_LIMITS, ZmtpConnection } from '../../protocol/zmtp/zmtp.ts'
import { testCiphers } from './ciphers.ts'
import { concat } from './octets.ts'
import { fromHex, type Vectors } from './vectors.ts'

const file = JSON.parse(
  readFileSync(new URL('../fixtures/vectors/curve.json', import.meta.url), 'utf8'),
)

export const CURVE_VECTORS: Vectors = {
  vectors: file.vectors.map((vector: { hex: string }) => ({
    ...vector,
    bytes: fromHex(vector.hex),
  })),
  behaviours: [],
}

/** The keys of the side that dials, in the vectors and in all other tests. */
export const ALICE = keysOf('alice')
/** The keys of the side that is dialled. */
export const BOB = keysOf('bob')
/** Valid keys that the others do not accept. */
export const EVE = keysOf('eve')

function keysOf(name: string): KeyPair {
  const { public_hex, secret_hex } = file.long_term_keys[name]
  return { publicKey: fromHex(public_hex), secretKey: fromHex(secret_hex) }
}

/** Alice, who dials Bob. */
export function clientOf(options: Partial<CurveClientOptions> = {}): CurveClient {
  return new CurveClient({
    ciphers: testCiphers,
    keyPair: ALICE,
    serverKey: BOB.publicKey,
    inner: new NullMechanism({ socketType: 'DEALER', identity: Uint8Array.of(1, 2) }),
    ...options,
  })
}

/** Bob, who accepts only Alice. */
export function serverOf(options: Partial<CurveServerOptions> = {}): CurveServer {
  return new CurveServer({
    ciphers: testCiphers,
    keyPairs: [BOB],
    clients: ALICE.publicKey,
    inner: new NullMechanism({ socketType: 'ROUTER' }),
    ...options,
  })
}

/** The next command of a mechanism, decoded. Throws if there is none. */
export function commandOf(mechanism: Mechanism): Command {
  const command = decodeCommand(mechanism.pollCommand() ?? new Uint8Array(0))
  if (command === undefined) throw new Error('the mechanism waits for the other side')
  return command
}

/**
 * Passes commands until both sides wait. `change` may change each of them, and is told its name.
 */
export function shake(
  client: Mechanism,
  server: Mechanism,
  change: (command: Command) => Command = (command) => command,
): void {
  for (let moved = true; moved; ) {
    moved = false
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      for (let body = from.pollCommand(); body; body = from.pollCommand()) {
        to.handleCommand(change(decodeCommand(body) as Command))
        moved = true
      }
    }
  }
}

/** A DEALER with the client, or a ROUTER with the server. */
export function connectionWith(mechanism: CurveClient | CurveServer): ZmtpConnection {
  const socketType = mechanism instanceof CurveClient ? 'DEALER' : 'ROUTER'
  return new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, 0)
}

/** The bytes that a seal returns, in one piece. */
export function joining(seal: Seal) {
  return {
    seal: (frames: Uint8Array) => concat(...seal.seal(frames)),
    open(bytes: Uint8Array, frameBytesMax = 100_000) {
      seal.add(bytes)
      const frames: Uint8Array[] = []
      for (;;) {
        const next = seal.open(frameBytesMax)
        if (next === undefined) return concat(...frames)
        frames.push(next)
      }
    },
    get unreadBytes() {
      return seal.unreadBytes
    },
  }
}
