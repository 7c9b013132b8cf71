// SIMULATED HARDWARE. This is the only file to replace for a real greenhouse.

/** @param {import('lyre').Lyre} lyre */
export function connectHardware(lyre) {
  // Simulated soil gets its water from the live value of the pump. It dries in half a minute.
  const dryingMs = 40_000 + 20_000 * lyre.random()
  let percent = 50
  let readAt = lyre.clock.now()
  let wasOn = false
  return {
    async readMoisture() {
      const isWatered = lyre.values('watering').some(({ value }) => value === 1)
      const [target, ms] = isWatered ? [100, dryingMs / 3] : [0, dryingMs]
      percent = target + (percent - target) * Math.exp((readAt - lyre.clock.now()) / ms)
      readAt = lyre.clock.now()
      return Math.round(percent * 10) / 10
    },
    /** @param {boolean} isOn */
    switchPump(isOn) {
      if (isOn !== wasOn) console.log(`the pump is ${isOn ? 'on' : 'off'}`)
      wasOn = isOn
    },
  }
}
