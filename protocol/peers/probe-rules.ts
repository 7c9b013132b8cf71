// Probes whether peers are still there, and handles their answers.
// Spec: harmony.md 5.3 to 5.6.

import { measure, ping } from './outgoing-messages.ts'
import { closePending } from './peer-cleanup.ts'
import type { Core } from './peer-machine-state.ts'
import type { ExitCause, PeerRecord } from './peer-record.ts'
import { ANSWER_TIMEOUT_MS } from './probe-table.ts'

/** Asks a peer for a sign of life, unless it is being probed already. @param cause why it exits if it does not answer. */
export function startProbe(
  core: Core,
  peer: PeerRecord,
  cause: ExitCause,
  isReplaced = false,
): void {
  const { probes } = core
  if (probes.isProbed(peer)) return
  if (peer.answers && (peer.resumable || (cause === 'link' && peer.named))) {
    // Use a ZMTP PING, which takes no sequence number, unlike a ZRE PING.
    measure(core, peer)
  } else if (!ping(core, peer) && !(peer.present && peer.resumable)) {
    return
  }
  core.trace({ type: 'probe', uuid: peer.uuid, reason: cause })
  expectAnswer(core, peer, { cause, ms: ANSWER_TIMEOUT_MS, isReplaced })
}

/** Gives a peer `ms` milliseconds to answer. The `newcomer` connection of an earlier probe stays pending. */
export function expectAnswer(
  core: Core,
  peer: PeerRecord,
  {
    cause,
    ms,
    isReplaced = false,
  }: { readonly cause: ExitCause; readonly ms: number; readonly isReplaced?: boolean },
): void {
  const until = core.now + ms + peer.liveness.travelMs
  const newcomer = core.probes.about(peer)?.newcomer
  core.probes.open(peer, { cause, until, newcomer, isReplaced })
}

/** A peer is still there. Another connection that claims to be it is closed. */
export function handleAnswer(core: Core, peer: PeerRecord): void {
  // Ignore the answer unless the connections in both directions are up.
  if (!peer.whole) return
  const newcomer = core.probes.close(peer)?.newcomer
  if (newcomer === undefined) return
  core.count('second-connection')
  closePending(core, newcomer, 'the peer it claims to be is alive')
}
