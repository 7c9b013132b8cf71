/** Peers that misbehave towards a bound socket on loopback. */

import { connect, type Socket } from 'node:net'
import { Writer } from '../../protocol/base/bytes.ts'
import { type AnySocketType, NullMechanism } from '../../protocol/zmtp/mechanism.ts'
import type { Random } from '../fuzz/random.ts'

const MIB = 2 ** 20
const GREETING = Buffer.concat(
  [Buffer.from('ff00000000000000007f0301', 'hex'), Buffer.from('NULL')],
  64,
)
const PING = Buffer.from('\x04\x17\x04PING\0\0sixteen bytes...', 'latin1')
const SUBSCRIBE = Buffer.from('\x04\x0a\x09SUBSCRIBE', 'latin1')
const ANNOUNCED_BYTES = [8 * MIB, 24 * MIB, 48 * MIB, 1_024 * MIB, 2 ** 40]

function handshakeOf(socketType: AnySocketType): Buffer {
  const ready = new NullMechanism({ socketType }).pollCommand() as Uint8Array
  return Buffer.concat([GREETING, Uint8Array.of(4, ready.length), ready])
}

function noise(random: Random): Uint8Array {
  return Uint8Array.from({ length: random.below(2_000) }, () => random.u32())
}

function announcement(random: Random): Uint8Array {
  const bytes = random.pick(ANNOUNCED_BYTES)
  const header = new Writer()
    .u8(2)
    .u32(Math.floor(bytes / 2 ** 32))
    .u32(bytes % 2 ** 32)
  return header.bytes(new Uint8Array(random.below(20_000))).finish()
}

/**
 * Starts peers that send noise, stop in the handshake, announce huge frames, or ask for PONGs and
 * all topics. None of them reads.
 * @param type the type that they claim.
 * @returns a function that ends them.
 */
export function startTroubles(port: number, type: AnySocketType, random: Random): () => void {
  const handshake = handshakeOf(type)
  const scripts: Uint8Array[][] = [
    [noise(random)],
    [handshake.subarray(0, random.below(handshake.length))],
    [handshake, noise(random)],
    [handshake, SUBSCRIBE, Buffer.alloc(10_000 * PING.length, PING)],
    ...Array.from({ length: 6 }, () => [handshake, announcement(random)]),
  ]
  const peers = scripts.map((parts): Socket => {
    const peer = connect(port, '127.0.0.1').on('error', () => {})
    peer.pause().write(Buffer.concat(parts))
    return peer
  })
  return () => {
    for (const peer of peers) peer.destroy()
  }
}
