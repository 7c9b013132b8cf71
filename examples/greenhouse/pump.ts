// Each call of water() runs the pump for three seconds. So it stops by itself if its controller
// dies.
import { loadFile, saveFile, startLyre, typedValues } from 'lyre'
import { fence } from 'lyre/leaders'
import { serve } from 'lyre/services'
import { switchPump } from './hardware.ts'
import { pumpService, valueKeys } from './shared.ts'

switchPump(false) // a crash may have left it on

const lyre = await startLyre({ want: [] })
const live = typedValues(lyre, valueKeys)

let cancelTimer = () => {}
function turnOff() {
  cancelTimer()
  switchPump(false)
  live.set('watering', false)
}
turnOff()
lyre.on('stop', turnOff)

const { LYRE_STATE } = process.env
const file = `${LYRE_STATE}/controls.json`
const saved = await loadFile(lyre.disk, file, 'utf8')
let { isEnabled = true, flow = 100 } = JSON.parse(saved ?? '{}')
const save = () => saveFile(lyre.disk, file, JSON.stringify({ isEnabled, flow }))
live.set('enabled', isEnabled)
live.set('flow', flow)

function water() {
  if (!isEnabled) return
  cancelTimer()
  cancelTimer = lyre.clock.schedule(3_000, turnOff)
  switchPump(true, flow)
  live.set('watering', true)
}

serve(lyre, pumpService, {
  water,
  async waterAsLeader(term) {
    await fence(lyre, 'gardener', term, { ifUnsaved: 'warn' }) // refuses a former leader
    water()
  },
  enable(isOn) {
    isEnabled = isOn
    if (!isOn) turnOff()
    live.set('enabled', isOn)
    return save()
  },
  setFlow(percent) {
    flow = percent
    live.set('flow', percent)
    return save()
  },
})
