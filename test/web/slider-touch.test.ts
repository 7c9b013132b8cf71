/** Which touches of a slider reach the device. */

import t from 'tap'
import { SliderTouch } from '../../web/page/controls/slider-touch.ts'

function press(pointerType: string, clientX: number, clientY: number, end?: 'accept' | 'cancel') {
  const touch = new SliderTouch()
  let calls = 0
  touch.start({ pointerType, clientX: 0, clientY: 0 })
  touch.input(() => calls++)
  touch.move({ pointerType, clientX, clientY })
  if (end !== undefined) touch[end]()
  return calls
}

t.test('a tap, a drag and a mouse set a slider, but a scroll does not', async (t) => {
  t.equal(press('touch', 0, 0, 'accept'), 1)
  t.equal(press('touch', 20, 3), 1)
  t.equal(press('mouse', 0, 0), 1)
  t.equal(press('touch', 10, 30, 'cancel'), 0)
})
