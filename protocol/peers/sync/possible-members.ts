// Decides whether a node may be a member, if it is no peer and no witness lists it as one.
// Spec: members.md 5.2, 5.6, 5.7, 6.2 and 6.3.

import type { Standing } from '../members.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { answersIn, isSecondHand } from '../rules/member-list-responder.ts'

/** What a Sync knows besides the record of the node. */
export interface Evidence {
  /** The group that matters. Empty: all nodes do. */
  readonly group: string
  /** Whether the Sync relies on an earlier search. */
  readonly isRepeat: boolean
  /** Whether a witness that has searched has sent its list. */
  readonly hasList: boolean
  /** Whether the lists include every node that discovery could find. */
  readonly isVouched: boolean
}

/** @param standing what the witnesses say of the node. */
export function mayBeMember(
  state: PeerMachineState,
  peer: PeerRecord,
  standing: Standing | undefined,
  evidence: Evidence,
): boolean {
  const { refusals, discoveryProgress, options, now } = state
  const { isRepeat, hasList, isVouched } = evidence
  if (peer.isSeed || standing === 'outside' || hasSaidNo(state, peer, evidence)) return false
  if (refusals.at(peer.endpoint, now) !== undefined) return false

  const isRequired = peer.source === 'manual' && !peer.hasEverEntered
  const hasEnded = peer.addressBook.isAbsent && peer.inboundId === undefined
  if (hasEnded && !isRequired && (peer.hasValidHello || hasList)) return false
  if (peer.hasValidHello || (peer.session === 'hello-sent' && peer.hasNamedInbox)) return true

  if (standing === 'unreachable') return false
  if (isRepeat && discoveryProgress.unreached.about(peer.uuid).isIsolated) return false
  if (standing === 'entering') return true

  const isUntried = peer.unreachable === undefined && !peer.hasEverEntered
  if (isSecondHand(peer)) return isUntried && !isVouched && !(isRepeat && hasList)
  return isUntried || isRequired || now - peer.liveness.beaconAt < options.evasiveTimeoutMs / 2
}

/** Whether the last HELLO of a node says that it is outside the group. */
function hasSaidNo(
  { discoveryProgress }: PeerMachineState,
  peer: PeerRecord,
  { group, isRepeat }: Evidence,
): boolean {
  if (group === '') return false
  if (!peer.hasValidHello)
    return discoveryProgress.unreached.about(peer.uuid).groups?.has(group) === false

  // A connected Lyre node is about to enter, and a JOIN may wait behind its HELLO.
  const isEntering = peer.resumable && peer.inboundId !== undefined
  return !answersIn(peer, group) && (isRepeat || !isEntering)
}
