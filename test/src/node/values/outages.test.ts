/** The ages of values that have waited, and deletions by a later run. */

import t from 'tap'
import { z } from 'zod'
import { Simulation } from '../../../../sim/index.ts'
import { typedValues } from '../../../../src/index.ts'

async function meet(t) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const sensor = simulation.createLyre({ name: 'sensor' }, { machine: 'shed' })
  const door = simulation.createLyre({ name: 'door', want: '*' }, { machine: 'hall' })
  sensor.set('motion', 0)
  await Promise.all([sensor.start(), door.start()])
  await simulation.run(3_000)

  /** @returns by how much the age of a new value is too small, after a dropout of this length. */
  const measure = async (dropoutMs) => {
    if (dropoutMs > 0) simulation.unplug('shed')
    sensor.set('motion', simulation.now)
    await simulation.run(dropoutMs)
    if (dropoutMs > 0) simulation.plug('shed')
    await simulation.run(20_000)
    const [{ value, ageMs }] = door.values('motion')
    return Math.round(simulation.now - value - ageMs)
  }
  return { simulation, sensor, door, measure }
}

t.test('an age includes a dropout, also after quiet hours (values.md 7.3)', async (t) => {
  const { simulation, measure } = await meet(t)
  t.ok(Math.abs(await measure(15_000)) < 100)
  await simulation.run(7_000_000)
  t.ok(Math.abs(await measure(15_000)) < 2_000)
})

t.test('an age includes the sleep of either machine, and a later value is fresh', async (t) => {
  const { simulation, sensor, door, measure } = await meet(t)
  for (const sleeper of [sensor, door]) {
    const [before] = door.values('motion')
    simulation.pause(sleeper, { by: 'suspend' })
    await simulation.run(15_000)
    simulation.resume(sleeper)
    t.ok(door.values('motion')[0].ageMs >= before.ageMs + 15_000)
    await simulation.run(8_000)
    t.ok(Math.abs(await measure(0)) < 100)
  }
})

t.test('a later run deletes a kept value, and its stop waits for the reader', async (t) => {
  const { simulation, door } = await meet(t)
  const start = async () => {
    const checker = simulation.createLyre({ name: 'checker' }, { machine: 'shed' })
    await checker.start()
    await simulation.run(3_000)
    return checker
  }
  const first = await start()
  first.set('alarm', 'too warm', { keepMs: 86_400_000 })
  await simulation.runUntil(first.stop())
  t.equal(door.values('alarm').length, 1)

  const second = await start()
  simulation.unplug('hall')
  simulation.schedule(8_000, () => simulation.plug('hall'))
  second.set('alarm', undefined)
  await simulation.runUntil(second.stop())
  t.strictSame(door.values('alarm'), [])
})

t.test('a job that stops at once delivers the deletion of a value without keepMs', async (t) => {
  const { simulation, door } = await meet(t)
  const run = async (act) => {
    const job = simulation.createLyre({ name: 'job', want: [] }, { machine: 'shed' })
    await job.start()
    act(job)
    await simulation.runUntil(job.stop())
    return door.values('alarm').length
  }
  t.equal(await run((job) => job.set('alarm', 'too warm', { keepMs: 60_000 })), 1)
  t.equal(await run((job) => ['checking', undefined].map((it) => job.set('alarm', it))), 0)
})

t.test('a kept value expires while its reader sleeps', async (t) => {
  const { simulation, sensor, door } = await meet(t)
  sensor.set('motion', 1, { keepMs: 10_000 })
  await simulation.runUntil(sensor.stop())
  simulation.pause(door, { by: 'suspend' })
  await simulation.run(15_000)
  simulation.resume(door)
  await simulation.run(1_500)
  t.strictSame(door.values('motion'), [])
})

t.test('kept values expire after a sleep, however their times are rounded', async (t) => {
  const { simulation, sensor, door } = await meet(t)
  for (let index = 0; index < 100; index++)
    sensor.set(`motion/${index}`, 1, { keepMs: 10_000 + 237 * index })
  await simulation.runUntil(sensor.stop())
  simulation.pause(door, { by: 'suspend' })
  await simulation.run(1_211.137)
  simulation.resume(door)
  await simulation.run(40_000)
  t.strictSame(door.values('motion/*'), [])
})

t.test('a stop does not wait for the deletion of a value without keepMs', async (t) => {
  const { simulation, sensor } = await meet(t)
  const warnings = []
  sensor.on('warning', ({ code }) => warnings.push(code))
  simulation.unplug('hall')
  sensor.set('motion', undefined)
  const startedAt = simulation.now
  await simulation.runUntil(sensor.stop())
  t.ok(simulation.now - startedAt < 2_000)
  t.strictSame(warnings, [])
})

t.test('the first handlers of each typedValues() get the present values once', async (t) => {
  const { simulation, sensor, door } = await meet(t)
  const heard = []
  const hear = (name) => (event) => heard.push(`${name} ${event.value}`)
  const first = typedValues(door, { motion: z.number() }).on('value', hear('first'))
  await simulation.run(100)
  typedValues(door, { motion: z.number() }).on('value', hear('a')).on('value', hear('b'))
  first.on('value', hear('late'))
  door.on('value', hear('plain'))
  await simulation.run(100)
  t.strictSame(heard.splice(0), ['first 0', 'a 0', 'b 0'])

  sensor.set('motion', 1)
  await simulation.run(100)
  t.strictSame(heard, ['first 1', 'a 1', 'b 1', 'late 1', 'plain 1'])
})
