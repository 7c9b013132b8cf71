/** The watering of examples/greenhouse/ without faults, its tutorial and its units. */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Simulation } from 'lyre/sim'
import t from 'tap'
import controller from '../../examples/greenhouse/controller.mjs'
import { connectHardware } from '../../examples/greenhouse/hardware.mjs'
import pump from '../../examples/greenhouse/pump.mjs'
import sensor from '../../examples/greenhouse/sensor.mjs'
import voter from '../../examples/greenhouse/voter.mjs'

const FOLDER = fileURLToPath(new URL('../../examples/greenhouse', import.meta.url))

function read(name: string): string {
  return readFileSync(join(FOLDER, name), 'utf8')
}

t.test('the soil dries and is watered within a minute, also if a sensor is stuck', async (t) => {
  const printed = t.capture(console, 'log')
  const simulation = new Simulation({ seed: 1 })
  const start = (name, program, hardware = connectHardware) => {
    const lyre = simulation.createLyre({ name, state: 'state', want: [] })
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
  t.same(printed.args().flat().slice(0, 4), [
    'the pump is off',
    'controller-1 leads in term 1',
    'the pump is on',
    'the pump is off',
  ])
  t.ok(Math.min(...readings) > 30 && Math.min(...readings) < 35)
  t.ok(Math.max(...readings) > 60 && Math.max(...readings) < 80)
  await simulation.stop()
})

t.test('the tutorial shows each program whole, and no other code than the example', async (t) => {
  const page = read('../../docs/guide/greenhouse.md')
  const blocks = Array.from(page.matchAll(/^```js\n(.*?)^```$/gms), ([, code]) => code)
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.mjs'))
  t.same(
    names.filter((name) => !blocks.includes(read(name))),
    ['demo.mjs', 'greenhouse.scenario.mjs'],
  )
  t.same(
    blocks.filter((code) => !names.some((name) => read(name).includes(code))),
    [],
  )
})

const isAbsent = spawnSync('systemd-analyze', ['--version']).error !== undefined
const skip = isAbsent && 'there is no systemd-analyze here; the Debian package systemd has it'
t.test('systemd accepts the units', { skip }, async (t) => {
  const folder = t.testdir()
  const verify = (name: string, unit: string) => {
    const path = join(folder, name)
    writeFileSync(path, unit.replace(/(?<=^ExecStart=)\S+/m, process.execPath))
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' })
    return { status, complaints: stderr }
  }
  for (const name of ['greenhouse@.service', 'greenhouse-updates.service']) {
    t.same(verify(name, read(name)), { status: 0, complaints: '' }, name)
  }
  const wrong = read('greenhouse@.service').replace('Restart=always', 'Restart=sometimes')
  t.match(verify('wrong@.service', wrong).complaints, /sometimes/, 'it would have said so')
})
