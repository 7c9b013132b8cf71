/** What handlers and rounds throw reaches the log. */

import t from 'tap'
import { FailureLogger } from '../../../../src/node/log/failure-logger.ts'

t.test('each new error is logged, and its repeats are counted', async (t) => {
  const records = []
  const record = (level, _, { text, fields }) => records.push([level, text, fields.error?.cause])
  const logger = new FailureLogger({ isWanted: () => true, record })
  for (const cause of ['jammed', 'jammed', 'empty', 'jammed']) {
    const error = new Error('no pick', { cause })
    logger.handleFailure({ code: 'handler-failed', subject: 'pick', text: 'failed', error }, 0)
  }
  logger.handleTimeout(60_000)
  t.strictSame(records, [
    ['error', 'failed', 'jammed'],
    ['error', 'failed', 'empty'],
    ['error', '2 more times: failed', undefined],
  ])
})
