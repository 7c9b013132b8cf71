// Heats while it is enabled and a sensor is below the setting `target`.
import { loadFile, saveFile, startLyre, typedValues } from 'lyre'
import { openMap } from 'lyre/maps'
import { serve } from 'lyre/services'
import { heaterService, settingKeys, valueKeys } from './shared.ts'

let isHeating = false

function switchRelay(isOn: boolean) {
  isHeating = isOn
  console.log(isOn ? 'heating' : 'resting') // switch your relay here
}
switchRelay(false) // a crash may have left it on

const lyre = await startLyre({ want: ['temperature'] })
const live = typedValues(lyre, valueKeys)
const settings = await openMap(lyre, 'settings', { keys: settingKeys, defaults: true })
const switchFile = `${await lyre.stateFolder('switch')}/position` // survives restarts and deploys
let isEnabled = (await loadFile(lyre.disk, switchFile, 'utf8')) !== 'off'

function regulate() {
  const target = settings.get('target')
  const fresh = live.values('temperature').filter(({ ageMs }) => ageMs < 5_000)
  const shouldHeat = isEnabled && fresh.some(({ value }) => value < target)
  if (shouldHeat !== isHeating) switchRelay(shouldHeat)
  live.set('enabled', isEnabled)
  live.set('heating', isHeating)
}

lyre.on('stop', () => switchRelay(false))
void lyre.every(1_000, regulate)
serve(lyre, heaterService, {
  async enable(isOn) {
    isEnabled = isOn
    regulate()
    await saveFile(lyre.disk, switchFile, isOn ? 'on' : 'off')
  },
})
