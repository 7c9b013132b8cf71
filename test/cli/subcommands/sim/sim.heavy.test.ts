/** `lyre sim` from end to end. sim.slow.test.ts has the details. */

import t from 'tap'
import { ended, startCommand } from '../../../support/command.ts'

t.test('a short run of three nodes passes', async (t) => {
  const sim = startCommand(t, ['sim', '--nodes', '3', '--minutes', '0.5', '--seed', '7'])
  t.match(await ended(sim), { code: 0, text: /seed 7, 3 nodes.*PASSED {2}no invariant broke/s })
})
