// Waits until peers have confirmed the messages of a command.

import type { Diagnostics, Peer } from '../../src/index.ts'
import type { Visit } from './subcommand-runner.ts'

/**
 * How long to wait for a peer that is silent, or that has received everything but never sends
 * confirmations.
 */
const GIVE_UP_MS = 10_000
const POLL_MS_MAX = 20

/**
 * Waits until each message is confirmed or lost, or no more confirmations can come. There is no
 * time limit for a peer that still responds, because its link may just be slow.
 * @returns `missing`: whether a message is still unsent, or unconfirmed by a peer that has left or
 *   normally sends confirmations.
 */
export async function waitForDelivery(
  { lyre, pause }: Pick<Visit, 'lyre' | 'pause'>,
  recipients: readonly Peer[],
): Promise<{ readonly confirmed: number; readonly lost: number; readonly missing: boolean }> {
  // Track only the recipients, because the node also sends to other peers, such as replies to
  // `lyre status`.
  const awaited = new Set(recipients.map(({ uuid }) => uuid))
  let confirmed = 0
  let lost = 0
  const isOpen = ({ uuid, waiting, unconfirmed }: Diagnostics['peers'][number]): boolean =>
    awaited.has(uuid) && waiting + unconfirmed > 0

  lyre.on('exit', ({ peer, lost: lostCount }) => {
    if (lostCount > 0 && awaited.delete(peer.uuid)) lost++
  })

  let hopelessAt = Number.POSITIVE_INFINITY
  /** The recipients that have exited while the message still waited for them. */
  const absent = new Set([...awaited].filter((uuid) => lyre.peer(uuid) === undefined))
  for (let pollMs = 2; ; pollMs = Math.min(POLL_MS_MAX, 2 * pollMs)) {
    const open = lyre.diagnostics().peers.filter(isOpen)
    for (const uuid of awaited) {
      const isHere = lyre.peer(uuid) !== undefined
      if (open.some((peer) => peer.uuid === uuid)) {
        if (!isHere) absent.add(uuid)
        continue
      }
      awaited.delete(uuid)
      if (isHere || !absent.has(uuid)) confirmed++
      else lost++
    }

    if (awaited.size === 0) return { confirmed, lost, missing: false }

    const missing = open.some((peer) => isOwed(peer) || peer.state !== 'entered')
    const hopeful = open.some((peer) => isOwed(peer) && peer.state !== 'silent')
    hopelessAt = hopeful ? Number.POSITIVE_INFINITY : Math.min(hopelessAt, lyre.clock.now())
    if (lyre.clock.now() - hopelessAt > GIVE_UP_MS) return { confirmed, lost, missing }
    await pause(pollMs)
  }
}

/** Whether data is still queued for a peer, or the peer is one that sends confirmations. */
function isOwed({ waiting, backlogBytes, confirms }: Diagnostics['peers'][number]): boolean {
  return waiting > 0 || backlogBytes > 0 || confirms
}
