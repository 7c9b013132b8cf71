/** What a program learns about its messages. */

import t from 'tap'
import { describeOutcome } from '../../../../cli/subcommands/chat/command-output.ts'

t.test('the last line of a chat counts delivered and lost messages', async (t) => {
  for (const [outcome, line] of [
    [{ sent: 1, unheard: 0, lost: 0 }, 'your message has arrived'],
    [{ sent: 3, unheard: 0, lost: 0 }, 'your 3 messages have arrived'],
    [{ sent: 1, unheard: 1, lost: 0 }, 'your message reached nobody'],
    [{ sent: 3, unheard: 2, lost: 0 }, '2 of your 3 messages reached nobody'],
    [{ sent: 1, unheard: 0, lost: 2 }, 'your message may not have reached everybody'],
  ] as const) {
    t.equal(describeOutcome(outcome), line)
  }
})
