import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { isOn } from '../../../src/base/boolean-settings.ts'
import { defineService } from '../../../src/libraries/services/index.ts'
import { optionsOf } from '../../../src/libraries/services/service.ts'

t.test(
  'isOn() reads a string as a variable is read, and other values by their truth',
  async (t) => {
    for (const off of [
      false,
      0,
      null,
      undefined,
      '',
      'false',
      '0',
      'No',
      'OFF',
      ' "false"\r',
      '\r',
      'n',
      'undefined',
    ]) {
      t.equal(isOn(off), false, String(off))
    }
    for (const on of [true, 1, '1', 'true', 'yes']) t.equal(isOn(on), true, String(on))
  },
)

t.test('a string that means off turns on no option of a method', async (t) => {
  const service = defineService('shop', { pay: { idempotent: 'false', oneAtATime: 'off' } })
  t.has(optionsOf(service, 'pay'), { idempotent: false, oneAtATime: false })
})

t.test('a string that means off turns on no option of a disk or of restart()', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const { disk } = lyre.host
  simulation.disk(lyre).writeFile('/a/b', 'b')
  await t.rejects(simulation.runUntil(disk.rm('/a', { recursive: 'false' })), /EISDIR/)
  await t.rejects(simulation.runUntil(disk.rm('/c', { force: 'false' })), /ENOENT/)
  await t.rejects(simulation.runUntil(disk.mkdir('/c/d', { recursive: 'false' })), /ENOENT/)
  simulation.crash(lyre)
  t.not(simulation.restart(lyre, { keepUuid: 'false' }).uuid, lyre.uuid)
})
