/** A few rounds of the soak of sockets. `npm run soak -- sockets` runs longer. */

import t from 'tap'
import { type SocketsRound, socketsSoak } from './sockets.ts'

t.test('honest sockets keep their order among cuts and bad peers, within the budget', async (t) => {
  const rounds: SocketsRound[] = []
  t.same(
    await socketsSoak({ seed: 1, roundsMin: 2, minutes: 0 }, (round) => rounds.push(round)),
    [],
  )
  t.comment(rounds)
  t.ok(
    rounds.some(({ cutCount }) => cutCount > 0),
    'connections were cut',
  )
})
