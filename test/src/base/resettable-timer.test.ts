import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { ResettableTimer } from '../../../src/base/resettable-timer.ts'

function createTimer(base = undefined) {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const rings = []
  const timer = new ResettableTimer(lyre.clock, () => rings.push(simulation.now), base)
  return { simulation, lyre, timer, rings }
}

t.test('set() replaces the instant, and by() and within() only bring it forward', async (t) => {
  const { simulation, timer, rings } = createTimer()
  timer.set(100)
  timer.set(300)
  timer.by(400)
  await simulation.run(1_000)
  timer.within(500)
  timer.by(1_200)
  timer.within(900)
  await simulation.run(1_000)
  t.same(rings, [300, 1_200])
})

t.test('a cleared alarm can be set again, and a closed one cannot', async (t) => {
  const { simulation, timer, rings } = createTimer()
  timer.set(100)
  timer.clear()
  timer.set(200)
  await simulation.run(1_000)
  timer.within(100)
  timer.close()
  timer.within(100)
  await simulation.run(1_000)
  t.same(rings, [200])
})

t.test('an alarm on the uptime takes instants that count the sleep of the machine', async (t) => {
  const { simulation, lyre, timer, rings } = createTimer('uptime')
  simulation.pause(lyre, { by: 'suspend' })
  await simulation.run(60_000)
  simulation.resume(lyre)
  timer.set(60_500)
  await simulation.run(1_000)
  t.same(rings, [60_500])
})
