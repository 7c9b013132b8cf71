import { setImmediate as turn } from 'node:timers/promises'

/**
 * Sends to a peer that has just stopped reading. Until the node can see that, a full queue counts
 * as a burst, so this tries again.
 */
export async function sendPastBurst(send: () => number): Promise<number> {
  for (;;) {
    try {
      return send()
    } catch (error) {
      if (!/in a short time/.test(String(error))) throw error
      await turn()
    }
  }
}
