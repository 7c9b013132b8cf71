/** Logs over a contact: a collector takes any batch, and emits only lines that can be saved. */

import { encodeLog } from '../../protocol/log/log.ts'
import { decodeLogMessage, encodeLogMessage } from '../../protocol/log/log-batches.ts'
import { LogCollector } from '../../protocol/log/log-collector.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import { expect, type Target } from './trial.ts'

const NODE = '1'.repeat(32)
const PEER = { uuid: NODE, address: '127.0.0.1', stableId: NODE, contact: 1 }
const RUN = { node: NODE, epoch: 1 }

export const logBatchesTarget: Target = statelessTarget('log-batches', (random, tally) => {
  const collector = new LogCollector({ level: 'info', holdMs: 0, heldMax: 100, nodesMax: 2 })
  for (let now = 0; now < 4; now++) {
    const entries = Array.from({ length: random.below(5) }, () => {
      const level = 1 + random.below(2)
      const sequence = 1 + random.below(9)
      const ageMs = random.u32()
      if (random.once(3)) return { type: 'gap', ageMs, level, sequence, count: 2 } as const
      const rest = { event: 16, timeMs: 1, peer: undefined, group: '', text: '', fields: undefined }
      const octets = encodeLog({ version: 2, level, sequence, ...RUN, ...rest })
      return { type: 'record', ageMs, octets } as const
    })

    const head = { reader: 1, number: 1, sentAt: random.u32(), timeMs: 1, ageMs: 1, name: 'ä' }
    const bytes = encodeLogMessage({ type: 'batch', ...head, ...RUN, entries })

    const message = attempt(() => decodeLogMessage(inputOf(random, tally, bytes)))
    if (message?.type === 'batch') collector.handleBatch(PEER, message, { now, timeMs: now })
    for (let event = collector.pollEvent(now); event; event = collector.pollEvent(now)) {
      const isDate =
        Number.isInteger(event.timeMs) && !Number.isNaN(new Date(event.timeMs).getTime())
      expect(isDate, 'each line has a date')
    }
  }

  const { nodes } = collector.diagnostics(0)
  expect(
    nodes.every(({ lost }) => lost >= 0),
    'no more records arrive late than were missing',
  )
})
