/** The status of a node: whatever is accepted has its types and limits, and can be passed on. */

import {
  decodeStatus,
  encodeStatus,
  type NodeStatus,
  PROBLEM_TEXT_BYTES_MAX,
} from '../../protocol/status/status.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import { expect, type Target } from './trial.ts'

export const statusTarget: Target = statelessTarget('status', (random, tally) => {
  const problem = { code: 'gap', subject: 'ä', severity: 'problem', count: null } as const
  const problems = Array.from({ length: random.below(40) }, () => {
    return { ...problem, text: 'x'.repeat(random.below(1_000)), ageMs: random.u32() }
  })
  const given: NodeStatus = { uptimeMs: 1, version: 'a', peerCount: 2, problems, omittedCount: 3 }
  const status = attempt(() => decodeStatus(inputOf(random, tally, encodeStatus(given))))
  if (status === undefined) return
  const again = decodeStatus(encodeStatus(status))
  const countOf = ({ problems, omittedCount }: NodeStatus) => problems.length + omittedCount
  expect(countOf(again) === countOf(status), 'no problem vanishes uncounted')
  expect(
    again.problems.every(({ text }) => text.length <= PROBLEM_TEXT_BYTES_MAX),
    'texts are cut',
  )
})
