/**
 * The vectors of test/fixtures/vectors/: bytes captured from foreign nodes, with the source of
 * each. They are evidence: add new ones, never edit them, and never write them with our own
 * encoder.
 */

import { readFileSync } from 'node:fs'
import { FrameReader } from '../../protocol/zmtp/frame-reader.ts'

export type Vector = {
  readonly name: string
  /** The software and version that sent it, or how it was worked out by hand. */
  readonly source: string
  /** The sender and the receiver. */
  readonly direction: string
  readonly hex: string
  readonly bytes: Uint8Array
  /** The decoded fields, which differ from file to file. */
  // biome-ignore lint/suspicious/noExplicitAny: each test knows the fields of its own vectors.
  readonly decoded: any
}

export type Vectors = {
  readonly vectors: readonly Vector[]
  /** How a foreign node reacted to these bytes. */
  readonly behaviours: readonly Vector[]
}

/** Loads `test/fixtures/vectors/NAME.json`. */
export function loadVectors(name: string): Vectors {
  const url = new URL(`../fixtures/vectors/${name}.json`, import.meta.url)
  const file = JSON.parse(readFileSync(url, 'utf8'))
  const withBytes = (vector: Omit<Vector, 'bytes'>) => ({ ...vector, bytes: fromHex(vector.hex) })
  return { vectors: file.vectors.map(withBytes), behaviours: file.behaviours.map(withBytes) }
}

/** The vector with that name. Throws if there is none, so that a typing error fails. */
export function findVector({ vectors, behaviours }: Vectors, name: string): Vector {
  const found = [...vectors, ...behaviours].find((vector) => vector.name === name)
  if (found === undefined) throw new Error(`there is no vector '${name}'`)
  return found
}

/** Converts hexadecimal digits to bytes, ignoring spaces. Throws for other characters. */
export function fromHex(hex: string): Uint8Array {
  const digits = hex.replaceAll(/\s/g, '')
  if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error(`not hexadecimal: '${hex}'`)
  return Uint8Array.from(digits.match(/../g) ?? [], (octet) => Number.parseInt(octet, 16))
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (octet) => octet.toString(16).padStart(2, '0')).join('')
}

/** The ZMTP frames in these bytes, of any number of messages. */
export function framesOf(octets: Uint8Array): Uint8Array[] {
  const reader = new FrameReader()
  reader.add(octets)
  const frames: Uint8Array[] = []
  while (reader.next(100_000)) frames.push(reader.body())
  return frames
}
