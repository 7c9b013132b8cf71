// The messages with which nodes elect the leader of a role, and the timing constants that they
// share.
// Spec: leaders.md.

import { Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'

/** The channel of a role, and the key of its live value, is this followed by its name. */
export const ROLE_PREFIX = 'lyre/leaders/'
/** With this length, the name of a file of votes fits into 255 bytes. */
export const ROLE_BYTES_MAX = 64
/** How many voters a role can have. */
export const VOTERS_MAX = 7
/** The range of `leaseMs`. */
export const LEASE_MS = { min: 1_000, max: 3_600_000 } as const
/**
 * The leader uses only this fraction of the time that the voters promise it. The rest covers clocks
 * that drift, and work that takes a moment to end.
 */
export const LEASE_SHARE = 0.8
/** How often a leader renews within `leaseMs`. */
export const RENEWALS = 5
/** The longest random pause, which keeps contenders from asking at the same time. */
export const PAUSE_MAX_MS = 300
/** The highest valid term. It leaves headroom below 2^53, so that terms stay safe integers. */
export const TERM_MAX = 9e15
/**
 * The most that one message or value can raise the known term. Real elections would take decades to
 * raise it this far.
 */
export const TERM_STEP_MAX = 2 ** 32

/** What all nodes of a role have to agree on. */
export interface ElectionConfig {
  /** Sorted names. Empty for a role without voters. */
  readonly voters: readonly string[]
  readonly leaseMs: number
}

/** One attempt to lead, and the term that may follow from it. */
export interface Claim {
  /**
   * A random id, so that promises do not carry over to a restarted or cloned node with the same
   * uuid.
   */
  readonly id: number
  readonly term: number
}

/** A message in the channel of a role. */
export type LeaderMessage =
  | { readonly type: 'probe' }
  | { readonly type: 'state'; readonly term: number; readonly waitMs: number }
  | { readonly type: 'ask' | 'release' | 'refuse' | 'lead'; readonly claim: Claim }
  /** Round 0 is the ASK. */
  | { readonly type: 'renew' | 'grant'; readonly claim: Claim; readonly round: number }

/** The wire id of a message type is its index here plus 1. */
const TYPES = ['probe', 'state', 'ask', 'renew', 'grant', 'refuse', 'release', 'lead'] as const

/** Whether two nodes may take part in one election. */
export function isSameConfig(one: ElectionConfig, other: ElectionConfig): boolean {
  return (
    one.leaseMs === other.leaseMs &&
    one.voters.length === other.voters.length &&
    one.voters.every((name, index) => name === other.voters[index])
  )
}

/** How many voters a leader needs. */
export function majorityOf({ voters }: ElectionConfig): number {
  return Math.floor(voters.length / 2) + 1
}

/** Whether a value is a term, or 0. */
export function isTerm(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= TERM_MAX
}

/**
 * Whether a term that a single node reports is plausible: at most TERM_STEP_MAX above the known
 * one.
 */
export function isInReach(term: number, knownTerm: number): boolean {
  return term <= knownTerm + TERM_STEP_MAX
}

/**
 * A new claim.
 * @param random returns a number from 0 to below 1.
 */
export function drawClaim(term: number, random: () => number): Claim {
  return { id: Math.floor(random() * 2 ** 48), term }
}

/** Whether both are the same attempt. */
export function isSameClaim(one: Claim | undefined, other: Claim): boolean {
  return one?.id === other.id && one.term === other.term
}

/** The frame of a message. */
export function encodeLeaderMessage(config: ElectionConfig, message: LeaderMessage): Uint8Array {
  const writer = new Writer().u8(TYPES.indexOf(message.type) + 1)
  writer.u32(config.leaseMs).u8(config.voters.length)
  for (const name of config.voters) writer.text1(name)
  if (message.type === 'state') writer.u64(message.term).u32(message.waitMs)
  if ('claim' in message) writer.u64(message.claim.id).u64(message.claim.term)
  if ('round' in message) writer.u64(message.round)
  return writer.finish()
}

/**
 * Reads a frame. Later versions may add bytes at its end.
 * @throws WireError if it is no message.
 */
export function decodeLeaderMessage(frame: Uint8Array): {
  readonly config: ElectionConfig
  readonly message: LeaderMessage
} {
  const reader = new Reader(frame, 'leaders.md 2.1')
  const type = TYPES[reader.u8() - 1]
  if (type === undefined) throw new WireError('leaders.md 2.1', 'an unknown message')
  const leaseMs = reader.u32()
  const config = { leaseMs, voters: Array.from({ length: reader.u8() }, () => reader.text1()) }
  if (type === 'probe') return { config, message: { type } }
  if (type === 'state') {
    return { config, message: { type, term: readTerm(reader), waitMs: reader.u32() } }
  }
  const claim = { id: reader.u64(), term: readTerm(reader) }
  if (type !== 'renew' && type !== 'grant') return { config, message: { type, claim } }
  return { config, message: { type, claim, round: reader.u64() } }
}

function readTerm(reader: Reader): number {
  const term = reader.u64()
  if (!isTerm(term)) throw new WireError('leaders.md 2.1', 'a term that is too high')
  return term
}
