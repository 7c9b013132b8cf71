import { EventEmitter } from 'node:events'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Scope } from '../../../../src/libraries/kit.ts'
import { keepAlive } from '../../../../src/libraries/mqtt/keepalive.ts'

function watch(t, unconfirmedBytes) {
  const simulation = new Simulation({ seed: 1 })
  const scope = new Scope(simulation.createLyre())
  const seen = { pings: 0, silentMs: undefined }
  const stream = Object.assign(new EventEmitter(), { write: () => seen.pings++ })
  t.teardown(() => simulation.stop())
  keepAlive(scope, {
    client: { stream, options: { keepalive: 0 } },
    unconfirmedBytes: () => unconfirmedBytes,
    handleSilence(ms) {
      seen.silentMs = ms
      scope.close()
    },
  })
  return { simulation, stream, seen }
}

t.test('any byte from the broker is a sign of life, and pings go on meanwhile', async (t) => {
  const { simulation, stream, seen } = watch(t, 0)
  for (let count = 0; count < 6; count++) {
    await simulation.run(10_001)
    stream.emit('data')
  }
  t.same(seen, { pings: 6, silentMs: undefined })
  await simulation.run(60_000)
  t.equal(seen.silentMs, 16_000)
})

t.test('a large message that is not confirmed yet gets the time of a slow link', async (t) => {
  const { simulation, seen } = watch(t, 60_000)
  await simulation.run(100_000)
  t.equal(seen.silentMs, 76_000)
})
