import { setImmediate as turn } from 'node:timers/promises'

/**
 * Sends to a peer that has stopped reading. A queue that fills in one turn counts as a burst, so
 * this tries again in the next one.
 */
export async function sendPastBurst(send: () => number): Promise<number> {
  for (;;) {
    try {
      return send()
    } catch (error) {
      if (!/at once than its queue/.test(String(error))) throw error
      await turn()
    }
  }
}
