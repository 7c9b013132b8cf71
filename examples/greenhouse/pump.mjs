// Each call of water() runs the pump for three seconds. So it stops by itself if its controller dies.
import { fence } from 'lyre/leaders'
import { serve } from 'lyre/services'
import { pumpService } from './shared.mjs'

/** @type {import('./shared.mjs').Program} */
export default function pump(lyre, { switchPump }) {
  let cancelTimer = () => {}
  function turnOff() {
    cancelTimer()
    switchPump(false)
    lyre.set('watering', 0)
  }
  turnOff() // a crash may have left it on
  lyre.on('stop', turnOff)

  serve(lyre, pumpService, {
    async water(term) {
      // Controllers send their term, and a deposed one is refused. People call without a term.
      if (term !== undefined) await fence(lyre, 'gardener', term, { ifUnsaved: 'warn' })
      cancelTimer()
      cancelTimer = lyre.clock.schedule(3_000, turnOff)
      switchPump(true)
      lyre.set('watering', 1)
    },
  })
}
