// Decides from names and stable ids whether a peer can be a later run of another node.

import { BROWSER_HEADER, ID_HEADER, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import type { Peer } from '../../../src/index.ts'
import { ownedId } from '../../../src/node/health/peer-identity.ts'

/** What a node is recognized by. */
export interface Identity {
  readonly name: string
  /** Its stable id together with its device. */
  readonly id: string | undefined
  readonly role: 'program' | 'visitor' | 'browser'
  /** Another machine has its name, so the name alone does not identify it. */
  isTwin: boolean
  /** Another machine has its id, so the id alone does not identify it. */
  isClone: boolean
}

export function identityOf({ name, headers, device }: Peer): Identity {
  const isVisitor = headers[VISITOR_HEADER] !== undefined
  const role = headers[BROWSER_HEADER] !== undefined ? 'browser' : isVisitor ? 'visitor' : 'program'
  const claimed = headers[ID_HEADER]
  const id = claimed === undefined ? undefined : ownedId(claimed, device?.id)
  return { name, id, role, isTwin: false, isClone: false }
}

/** Call this for two nodes that are different machines. It flags a name or an id that both have. */
export function flagDuplicates(one: Identity, other: Identity): void {
  if (one.id === undefined || other.id === undefined || one.role !== other.role) return
  if (one.name === other.name && one.id !== other.id) one.isTwin = other.isTwin = true
  if (one.id === other.id && one.name !== other.name) one.isClone = other.isClone = true
}

/**
 * A restarted node keeps the flag for a duplicate name or id, unless that name or id has changed.
 */
export function inheritFlags(earlier: Identity, later: Identity): void {
  later.isTwin ||= earlier.isTwin && later.name === earlier.name
  later.isClone ||= earlier.isClone && later.id === earlier.id
}

/**
 * Scores whether `later` is a restart of `earlier`. 3: same name and id. 2: same id, renamed. 1:
 * only the same name, as with a new SD card. 0: another node. A command or a tab never matches a
 * dead program, even with the same name.
 */
export function matchScore(earlier: Identity, later: Identity): number {
  if (earlier.role === 'browser' || earlier.role !== later.role) return 0
  const isNamesake = earlier.name === later.name
  if (earlier.id === later.id && isNamesake) return 3
  if (earlier.id === undefined) return isNamesake ? 1 : 0
  if (earlier.id === later.id) return earlier.isClone ? 0 : 2
  return isNamesake && later.id !== undefined && !earlier.isTwin ? 1 : 0
}
