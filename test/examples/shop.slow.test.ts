/** Runs examples/shop.scenario.ts as a user would. */

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { run } from '../support/command.ts'

t.test('the shop passes its checks', async (t) => {
  const file = fileURLToPath(new URL('../../dist-examples/shop.scenario.js', import.meta.url))
  t.match(await run(t, 'sim', file, '--seeds', '1..4'), { code: 0, text: /4 passed/ })
})
