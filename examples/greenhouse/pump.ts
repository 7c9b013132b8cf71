// Each call of water() runs the pump for three seconds. So it stops by itself if its controller
// dies.
import { startLyre, typedValues } from 'lyre'
import { fence } from 'lyre/leaders'
import { serve } from 'lyre/services'
import { connectHardware } from './hardware.ts'
import { pumpService, valueKeys } from './shared.ts'

const lyre = await startLyre()
const { switchPump } = connectHardware(lyre)
const live = typedValues(lyre, valueKeys)
let isEnabled = true
let flow = 100
live.set('enabled', isEnabled)
live.set('flow', flow)

let cancelTimer = () => {}
function turnOff() {
  cancelTimer()
  switchPump(false)
  live.set('watering', 0)
}
turnOff() // a crash may have left it on
lyre.on('stop', turnOff)

serve(lyre, pumpService, {
  async water(term) {
    // Controllers send their term, and fence() refuses a former leader. People call without a term.
    if (term !== undefined) await fence(lyre, 'gardener', term, { ifUnsaved: 'warn' })
    if (!isEnabled) return
    cancelTimer()
    cancelTimer = lyre.clock.schedule(3_000, turnOff)
    switchPump(true, flow)
    live.set('watering', 1)
  },
  enable(isOn) {
    isEnabled = isOn
    if (!isOn) turnOff()
    live.set('enabled', isOn)
  },
  setFlow(percent) {
    flow = percent
    live.set('flow', percent)
  },
})
