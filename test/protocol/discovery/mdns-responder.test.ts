/** How a node answers neighbours that list their known answers in several packets. */

import t from 'tap'
import { MDNS_SERVICE } from '../../../protocol/discovery/mdns.ts'
import { nodeOf, recordsFrom, settled, type Tested } from '../../support/mdns.ts'

const QUESTION = { type: 'query', questions: [{ name: MDNS_SERVICE, type: 'PTR' }] } as const
const REST = { type: 'query', answers: [recordsFrom(nodeOf(1)).pointer] } as const

/** When a truncated question was answered. */
function answeredAt(tested: Tested): number[] {
  const from = tested.now
  return tested
    .until(from + 2_000)
    .take()
    .map(({ at }) => at - from)
}

t.test('a truncated question is answered after its last packet (mdns.md 4.8)', async (t) => {
  const [at = 0] = answeredAt(settled().hear({ ...QUESTION, truncated: true }))
  t.ok(at >= 400 && at <= 500, `${at} ms`)
  t.same(
    answeredAt(
      settled()
        .hear({ ...QUESTION, truncated: true })
        .hear(REST),
    ),
    [],
  )
})

t.test('known answers of one neighbour do not silence another (mdns.md 4.8)', async (t) => {
  const others = { address: '10.1.0.3' }
  const unanswered = settled()
    .hear({ ...QUESTION, truncated: true })
    .hear(REST, others)
  t.equal(answeredAt(unanswered).length, 1)
  const askedTwice = settled()
    .hear({ ...QUESTION, truncated: true })
    .hear(QUESTION, others)
  t.equal(answeredAt(askedTwice.hear(REST)).length, 1)
})
