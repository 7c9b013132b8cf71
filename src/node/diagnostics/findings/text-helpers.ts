// Helpers for the texts of findings.

import { listFirst } from '../../../../protocol/base/short-lists.ts'
import type { Peer, PeerDiagnostics } from '../../../../protocol/peers/peer/peer-record.ts'
import type { Finding, FindingCode } from '../../warnings/finding.ts'

/** The most items that listOf() names. */
const NAMED_MAX = 5

/** Whether a peer has entered and not left. */
export function isThere({ state }: PeerDiagnostics): boolean {
  return state === 'entered' || state === 'evasive' || state === 'silent'
}

/** A finding about something that works. */
export function fine(code: FindingCode, seen: string): Finding {
  return { code, severity: 'ok', seen, why: '', remedy: '' }
}

/** An interface by its name and address. */
export function nameOf({
  name,
  address,
}: {
  readonly name: string
  readonly address: string
}): string {
  return `${name} (${address})`
}

/** A peer by its name, or the beginning of its uuid, and its endpoint. */
export function peerName({ name, uuid, endpoint }: Peer): string {
  return `${name || uuid.slice(0, 6)} at ${endpoint}`
}

/** The first few of a list, and how many more there are. */
export function listOf(names: readonly string[]): string {
  return listFirst(names, NAMED_MAX)
}

/** A count with its singular or plural noun. */
export function countOf(list: readonly unknown[], one: string, several: string): string {
  return `${list.length} ${list.length === 1 ? one : several}`
}
