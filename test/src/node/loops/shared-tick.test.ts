import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Lyre } from '../../../../src/node/lyre.ts'
import { INTERNALS } from '../../../../src/node/node-internals.ts'

t.test('an idle node, its heartbeat and a loop wake together, each second or sooner', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const host = simulation.createHost()
  const wakeUps = new Set()
  const timer = host.clock.timer.bind(host.clock)
  host.clock.timer = (callback) =>
    timer(() => {
      wakeUps.add(simulation.now)
      callback()
    })

  const beats = []
  const startHeartbeat = (_uuid, _name, timers) => {
    const beat = () => beats.push(simulation.now) && timers.schedule(1_000, beat)
    return beat()
  }
  const lyre = new Lyre({}, { ...host, startHeartbeat })
  await simulation.runUntil(Promise.all([lyre.start(), simulation.createLyre().start()]))
  await simulation.run(333)
  const rounds = []
  void INTERNALS.require(lyre).everyTick(1_000, () => rounds.push(simulation.now), 'loop')

  await simulation.run(60_000)
  wakeUps.clear()
  await simulation.run(100_000)
  // Beacons alone take 105, and rare checks the rest.
  t.ok(wakeUps.size <= 150, `${wakeUps.size} wake-ups`)
  for (const times of [beats, rounds]) {
    const gaps = times.slice(1).map((at, index) => Math.round(at - times[index]))
    t.strictSame(
      gaps.filter((ms) => ms < 900 || ms > 1_000),
      [],
    )
  }
})
