/** The sparklines on the cards. */

import t from 'tap'
import { Sparklines } from '../../web/page/overview/sparklines.ts'

t.test('a value that was always off lies as low as off does, and not like always on', async (t) => {
  const sparklines = new Sparklines()
  const lines = [
    [0, 0],
    [1, 1],
    [0, 1],
  ]
  sparklines.take(lines.map((numbers, id) => [id, 0, 0, numbers]))
  const [off, on, switched] = lines.map((_, id) => sparklines.pathsOf(id).line.split('L')[0])
  t.equal(off, switched)
  t.not(off, on)
})
