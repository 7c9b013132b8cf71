/** The window for large answers. */

import t from 'tap'
import { AnswerWindow } from '../../../protocol/services/answer-window.ts'

t.test(
  'quick receipts widen the window, and a late one narrows it (calls.md 9.2, 9.3)',
  async (t) => {
    let echoCount = 0
    const window = new AnswerWindow(() => echoCount++)
    window.handleReceipt(0)
    window.handleSent(50_000, 0)
    window.handleSent(50_000, 0)
    t.same([echoCount, window.isFull], [1, true])
    t.notOk(window.isOverloaded(5_000), 'the first round may be long without a queue')

    window.handleReceipt(10)
    window.handleSent(300_000, 10)
    t.same([echoCount, window.isFull], [2, false])

    window.handleReceipt(2_000)
    window.handleSent(50_000, 2_000)
    t.ok(window.isOverloaded(2_000))
  },
)
