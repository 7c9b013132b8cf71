// Each call of water() runs the pump for three seconds. So it stops by itself if its controller dies.
import { fence } from 'lyre/leaders'
import { callContext, serve } from 'lyre/services'
import { pumpService } from './shared.mjs'

/** @param {import('lyre').Lyre} lyre @param {import('./hardware.mjs').Hardware} hardware */
export default function pump(lyre, { switchPump }) {
  /** @type {(() => void) | undefined} */
  let cancelTimer
  /** @param {boolean} isOn */
  function turn(isOn) {
    if (!isOn || !cancelTimer) switchPump(isOn)
    lyre.set('watering', isOn ? 1 : 0)
    cancelTimer?.()
    cancelTimer = isOn ? lyre.clock.schedule(3_000, () => turn(false)) : undefined
  }
  turn(false) // a crash may have left it on
  lyre.on('stop', () => turn(false))

  serve(lyre, pumpService, {
    async water(term) {
      // Controllers send their term, and a deposed one is refused. People call without a term.
      if (term !== undefined) await fence(lyre, 'gardener', term)
      if (!callContext().signal.aborted) turn(true) // unless the call has ended meanwhile
    },
  })
}
