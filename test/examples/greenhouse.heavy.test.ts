/** The watering of examples/greenhouse/ without faults, and its tutorial. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { openMap } from 'lyre/maps'
import { Simulation } from 'lyre/sim'
import t from 'tap'
import controller from '../../examples/greenhouse/controller.ts'
import { connectHardware } from '../../examples/greenhouse/hardware.ts'
import pump from '../../examples/greenhouse/pump.ts'
import { rules, withdrawn } from '../../examples/greenhouse/rules.ts'
import sensor from '../../examples/greenhouse/sensor.ts'
import voter from '../../examples/greenhouse/voter.ts'

const FOLDER = fileURLToPath(new URL('../../examples/greenhouse', import.meta.url))

function read(name: string): string {
  return readFileSync(join(FOLDER, name), 'utf8')
}

t.test('the soil dries and is watered within a minute, also if a sensor is stuck', async (t) => {
  const printed = t.capture(console, 'log')
  const simulation = new Simulation({ seed: 1 })
  const start = (name, program, hardware = connectHardware) => {
    const lyre = simulation.createLyre({ name, state: 'state' })
    void lyre.start().then(() => program(lyre, hardware(lyre)))
    return lyre
  }
  start('sensor-1', sensor)
  start('sensor-2', sensor)
  start('sensor-3', sensor, () => ({ readMoisture: async () => 0 }))
  start('pump', pump)
  start('voter', voter)
  const readings = []
  start('controller-1', controller).on('value', ({ peer, key, value }) => {
    if (key === 'moisture' && peer.name !== 'sensor-3') readings.push(value)
  })
  await simulation.run(50_000)
  t.same(printed.args().flat().slice(0, 3), [
    'controller-1 leads in term 1',
    'the pump is on',
    'the pump is off',
  ])
  t.ok(Math.min(...readings) > 30 && Math.min(...readings) < 35)
  t.ok(Math.max(...readings) > 60 && Math.max(...readings) < 80)
  await simulation.stop()
})

t.test(
  'the soil is watered although the cards of the sensor and the pump are broken',
  async (t) => {
    t.capture(console, 'log')
    const simulation = new Simulation({ seed: 1 })
    const switches = []
    const hardware = { readMoisture: async () => 20, switchPump: (isOn) => switches.push(isOn) }
    const programs = { sensor, pump, voter, 'controller-1': controller }
    for (const [name, program] of Object.entries(programs)) {
      const lyre = simulation.createLyre({ name, state: 'state' })
      await lyre.start()
      simulation.disk(lyre).isReadOnly = program === sensor || program === pump
      void program(lyre, hardware)
    }
    await simulation.runUntil(() => switches.at(-1))
    await simulation.stop()
    t.equal(switches.at(-1), false, 'and a pump that stops is off')
  },
)

t.test('the controller obeys its map, also after a restart without the writer', async (t) => {
  t.capture(console, 'log')
  const simulation = new Simulation({ seed: 1 })
  const switches = []
  const hardware = { readMoisture: async () => 40, switchPump: (isOn) => switches.push(isOn) }
  const start = async (name, program) => {
    const lyre = simulation.createLyre({ name, state: 'state' })
    await lyre.start()
    void program(lyre, hardware)
    return lyre
  }
  for (const [name, program] of Object.entries({ sensor, pump, voter })) await start(name, program)
  const node = await start('controller-1', controller)
  await simulation.run(20_000)
  t.notOk(switches.includes(true))
  const laptop = simulation.createLyre({ name: 'laptop' })
  const limits = await simulation.runUntil(openMap(laptop, 'limits', { memory: true }))
  await simulation.runUntil(limits.set('dry', 45))
  await simulation.runUntil(Promise.all([laptop.stop(), node.stop()]))
  await simulation.run(5_000)
  switches.length = 0
  await node.start()
  void controller(node)
  await simulation.runUntil(() => switches.includes(true))
  await simulation.stop()
})

t.test('the tutorial shows each program whole, and no other code than the example', async (t) => {
  const page = read('../../docs/guide/greenhouse.md')
  // docs.slow.test.ts compiles each `ts` block alone. These files import each other, and tsc checks them.
  const blocks = Array.from(page.matchAll(/^```typescript\n(.*?)^```$/gms), ([, code]) => code)
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.ts'))
  t.same(
    names.filter((name) => !blocks.includes(read(name))),
    ['demo.ts', 'greenhouse.scenario.ts', 'rules.ts'],
  )
  t.same(
    blocks.filter((code) => !names.some((name) => read(name).includes(code))),
    [],
  )
})

t.test('the tutorial gives the rules that the scenario tests', async (t) => {
  const lines = read('../../docs/guide/greenhouse.md').matchAll(/^lyre allow (.*?) *(#.*)?$/gm)
  t.same(
    Array.from(lines, ([, words]) => words),
    [`everyone ${withdrawn.join()} '*' --remove`, ...rules.map((rule) => rule.join(' '))],
  )
})
