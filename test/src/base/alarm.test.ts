import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { Alarm } from '../../../src/base/alarm.ts'

function createAlarm(base = undefined) {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const rings = []
  const alarm = new Alarm(lyre.clock, () => rings.push(simulation.now), base)
  return { simulation, lyre, alarm, rings }
}

t.test('set() replaces the instant, and by() and within() only bring it forward', async (t) => {
  const { simulation, alarm, rings } = createAlarm()
  alarm.set(100)
  alarm.set(300)
  alarm.by(400)
  await simulation.run(1_000)
  alarm.within(500)
  alarm.by(1_200)
  alarm.within(900)
  await simulation.run(1_000)
  t.same(rings, [300, 1_200])
})

t.test('a cleared alarm can be set again, and a closed one cannot', async (t) => {
  const { simulation, alarm, rings } = createAlarm()
  alarm.set(100)
  alarm.clear()
  alarm.set(200)
  await simulation.run(1_000)
  alarm.within(100)
  alarm.close()
  alarm.within(100)
  await simulation.run(1_000)
  t.same(rings, [200])
})

t.test('an alarm on the uptime takes instants that count the sleep of the machine', async (t) => {
  const { simulation, lyre, alarm, rings } = createAlarm('uptime')
  simulation.pause(lyre, { by: 'suspend' })
  await simulation.run(60_000)
  simulation.resume(lyre)
  alarm.set(60_500)
  await simulation.run(1_000)
  t.same(rings, [60_500])
})
