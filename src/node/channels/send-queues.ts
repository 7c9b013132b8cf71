// Lets a library ask the peer machine for its turn on a busy link, and wait for it.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { SendQueues } from './slow-peers.ts'

/** @param sender the name of the library's channel. */
export function createSendQueues(harmony: Harmony, waiters: Waiters, sender: string): SendQueues {
  return {
    mustWait: (uuid) => harmony.flow.mustWait(uuid, sender),
    isNearLimit: (uuid) => harmony.flow.isNearLimit(uuid),
    positionOf: (uuid) => harmony.lastDeliveries.positionOf(uuid),
    handleRead: (position) => harmony.lastDeliveries.handleRead(position),
    trackResult: (uuid) => harmony.lastDeliveries.trackLastSend(uuid, 'result'),
    watchFirst: (uuids, goalOf) => harmony.lastDeliveries.watchFirst(uuids, goalOf),
    turn: async (uuid, signal) => {
      const poll = (): true | undefined => (harmony.flow.mustWait(uuid, sender) ? undefined : true)
      try {
        await waiters.wait({ signal, timeoutMs: NEVER }, { poll, late: () => '' })
      } catch {
        // The node has stopped or the signal was aborted, so there is nothing left to send.
      }
    },
  }
}
