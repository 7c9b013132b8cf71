// Lets a library ask the peer machine for its turn on a busy link, and wait for it.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { SendQueues } from './slow-peers.ts'

/** The peers whose answers a node waits for after a sleep. */
interface Reunion {
  /** Undefined while it waits for none. */
  readonly peers: object | undefined
  awaits(uuid: Uuid): boolean
}

/** @param sender the name of the library's channel. */
export function createSendQueues(
  { harmony, waiters }: { readonly harmony: Harmony; readonly waiters: Waiters },
  reunion: Reunion,
  sender: string,
): SendQueues {
  const mustWait = (uuid: Uuid): boolean =>
    (reunion.peers !== undefined && reunion.awaits(uuid)) || harmony.flow.mustWait(uuid, sender)
  return {
    mustWait,
    isNearLimit: (uuid) =>
      (reunion.peers !== undefined && reunion.awaits(uuid)) || harmony.flow.isNearLimit(uuid),
    positionOf: (uuid) => harmony.lastDeliveries.positionOf(uuid),
    handleRead: (position) => harmony.lastDeliveries.handleRead(position),
    trackResult: (uuid) => harmony.lastDeliveries.trackLastSend(uuid, 'result'),
    watchFirst: (uuids, goalOf) => harmony.lastDeliveries.watchFirst(uuids, goalOf),
    turn: async (uuid, signal) => {
      const poll = (): true | undefined => (mustWait(uuid) ? undefined : true)
      try {
        await waiters.wait({ signal, timeoutMs: NEVER }, { poll, late: () => '' })
      } catch {
        // The node has stopped or the signal was aborted, so there is nothing left to send.
      }
    },
  }
}
