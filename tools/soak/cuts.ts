/** Two nodes that talk without a pause while their connections break repeatedly, at any byte. */

import { BreakableNetwork, type Cut } from '../../test/support/breakable-network.ts'
import { eventually } from '../../test/support/heard.ts'
import { Random } from '../fuzz/random.ts'
import { Speakers, type SpeakersOptions } from './speakers.ts'

export type CutsOptions = SpeakersOptions & {
  /** How many connections break before the nodes stop sending. */
  readonly count: number
}

export type CutsOutcome = {
  readonly cutCount: number
  /** How long connections were broken. */
  readonly durationMs: number
  /** How long it took from the last cut until every message was confirmed. */
  readonly calmMs: number
  readonly messageCount: number
  readonly bytes: number
  readonly faults: readonly string[]
}

/** Half of the cuts are within the handshake or the first messages. */
const EARLY_BYTES = 600
const LATE_BYTES = 2_000_000
/** If both nodes can dial, most data from the accepting side are answers to PING. */
const ANSWER_BYTES = 2_000

/** Breaks connections of real nodes on loopback. */
export async function cuts({ count, ...options }: CutsOptions): Promise<CutsOutcome> {
  const random = new Random().seed(options.seed, 0, 0)
  const backBytes = options.isOneWay ? LATE_BYTES : ANSWER_BYTES
  let cutCount = 0

  const network = new BreakableNetwork({
    plan: () => (cutCount < count ? planCut(random, backBytes) : undefined),
    broken: () => {
      cutCount++
      if (cutCount < count && !random.once(4)) return
      // The other connections break at the same time.
      for (const connection of network.connections) connection.break(random.once(2))
    },
  })

  const speakers = new Speakers(network, options)
  try {
    await speakers.start()

    const startedAt = performance.now()
    while (cutCount < count && speakers.faults.length === 0) {
      const before = cutCount
      await eventually('another connection breaks', () => {
        return cutCount > before || speakers.faults.length > 0
      })
    }

    const calmAt = performance.now()
    const faults = await speakers.settle()
    const { messageCount, bytes } = speakers
    const durationMs = Math.round(calmAt - startedAt)
    const calmMs = Math.round(performance.now() - calmAt)
    return { cutCount, durationMs, calmMs, messageCount, bytes, faults }
  } finally {
    await speakers.stop()
  }
}

function planCut(random: Random, backBytes: number): Cut {
  const direction = random.once(4) ? 'back' : 'out'
  const lateBytes = direction === 'out' ? LATE_BYTES : backBytes
  const bytes = 1 + random.below(random.once(2) ? EARLY_BYTES : lateBytes)
  return { direction, bytes, resets: random.once(2) }
}
