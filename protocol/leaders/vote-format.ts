// The format in which a voter keeps its last vote.
// Spec: leaders.md.

import { fromUtf8, isEqual, utf8 } from '../base/bytes.ts'
import { type Claim, isTerm } from './leaders.ts'

const VERSION = 1
/**
 * Lines are padded to this size, so that a vote file never grows and can be overwritten even on a
 * full disk.
 */
const LINE_BYTES = 128

/** What a voter has to know after a restart. */
export interface Vote {
  /** The last claim that it has saved. Its term is 0 before the first. */
  readonly claim: Claim
  /** The longest duration of any promise that may still be in force. */
  readonly leaseMs: number
}

/**
 * The names of a role's two vote files. The role is escaped, so that names are also unique on FAT
 * and Windows.
 */
export function voteFilesOf(role: string): [string, string] {
  const spell = (byte: number) => {
    const letter = String.fromCharCode(byte)
    return /[\da-z-]/.test(letter) ? letter : `_${byte.toString(16).padStart(2, '0')}`
  }
  const name = Array.from(utf8(role), spell).join('')
  return [`role-${name}.1.vote`, `role-${name}.2.vote`]
}

/** The content of a file: the same line twice, so that a torn or damaged file shows. */
export function encodeVote({ claim: { id, term }, leaseMs }: Vote): Uint8Array {
  const json = JSON.stringify({ lyre: 'vote', version: VERSION, term, claim: id, leaseMs })
  return utf8(`${json.padEnd(LINE_BYTES - 1)}\n`.repeat(2))
}

/** Reads a file. `later`: a later version of Lyre has written it. */
export function decodeVote(bytes: Uint8Array): Vote | 'damaged' | 'later' {
  const line = bytes.subarray(0, LINE_BYTES)
  if (!isEqual(line, bytes.subarray(LINE_BYTES, 2 * LINE_BYTES))) return 'damaged'
  try {
    const { lyre, version, term, claim: id, leaseMs } = JSON.parse(fromUtf8(line))
    if (lyre === 'vote' && version > VERSION) return 'later'
    const isWhole = [id, leaseMs].every((count) => Number.isSafeInteger(count) && count >= 0)
    return lyre === 'vote' && isWhole && isTerm(term) ? { claim: { id, term }, leaseMs } : 'damaged'
  } catch {
    return 'damaged'
  }
}
