// The first bytes of each side of a ZMTP connection.
// Spec: zmtp.md 2.

import { utf8, Writer } from '../base/bytes.ts'

/** The size of a greeting. */
export const GREETING_BYTES = 64
const GREETINGS = new Map<string, Uint8Array>()

/** The greeting for a mechanism, encoded once. */
export function greetingOf(name: string): Uint8Array {
  const known = GREETINGS.get(name)
  if (known !== undefined) return known
  const mechanism = new Uint8Array(20)
  mechanism.set(utf8(name))
  const writer = new Writer().u8(0xff).bytes(new Uint8Array(8)).u8(0x7f).u8(3).u8(1)
  const greeting = writer.bytes(mechanism).bytes(new Uint8Array(32)).finish()
  GREETINGS.set(name, greeting)
  return greeting
}

/** Whether a greeting names this mechanism. All 20 bytes of the field have to match. */
export function isMechanism(octets: Uint8Array, name: string): boolean {
  const greeting = greetingOf(name)
  for (let index = 12; index < 32; index++) if (octets[index] !== greeting[index]) return false
  return true
}
