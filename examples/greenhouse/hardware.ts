// SIMULATED HARDWARE. This is the only file to replace for a real greenhouse.
import { type Lyre, typedValues } from 'lyre'
import { valueKeys } from './shared.ts'

export interface Hardware {
  /** The moisture of the soil, from 0 to 100. */
  readMoisture(): Promise<number>
}

export function connectHardware(lyre: Lyre): Hardware {
  // The soil gets wetter while the pump's value `watering` is true. It dries in half a minute.
  const live = typedValues(lyre, valueKeys)
  live.want(['watering', 'flow'])
  const dryingMs = 40_000 + 20_000 * lyre.random()
  let percent = 50
  let readAt = lyre.clock.now()
  return {
    async readMoisture() {
      const isWatered = live.values('watering').some(({ value }) => value)
      const flow = live.values('flow')[0]?.value ?? 100
      const [target, ms] = isWatered ? [100, (dryingMs / 3) * (100 / flow)] : [0, dryingMs]
      percent = target + (percent - target) * Math.exp((readAt - lyre.clock.now()) / ms)
      readAt = lyre.clock.now()
      return Math.round(percent * 10) / 10
    },
  }
}

let wasOn = false

/** @param _flow in percent. */
export function switchPump(isOn: boolean, _flow?: number): void {
  if (isOn !== wasOn) console.log(`the pump is ${isOn ? 'on' : 'off'}`)
  wasOn = isOn
}
