// src/porch-light.test.ts
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { typedGroup } from 'lyre'
import { serve } from 'lyre/services'
import { Simulation } from 'lyre/sim'
import { lampService } from './lamp-service.ts'
import { runPorchLight } from './porch-light.ts'
import { Ring } from './shared.ts'

test('the lamp comes on only while the light sensor is unreachable', async () => {
  const simulation = new Simulation({ seed: 1 }) // the same seed repeats the same run
  const controller = simulation.createLyre({ name: 'controller', want: 'lux', state: '/state' })
  const porch = simulation.createLyre({ name: 'porch' }) // plays the lamp and the bell
  const sensor = simulation.createLyre({ name: 'daylight', want: [] })
  let calls = 0
  serve(porch, lampService, { set: () => `call ${++calls}` })
  sensor.set('lux', 800)
  await Promise.all([controller.start(), porch.start(), sensor.start()])
  await simulation.runUntil(runPorchLight(controller))

  async function ringAfterAMinute() {
    await simulation.run(60_000) // virtual time, so the test does not wait
    typedGroup(porch, 'BELL', Ring).shout({ door: 'front' })
    await simulation.run(1_000)
  }

  await ringAfterAMinute()
  assert.equal(calls, 0)

  simulation.partition([[sensor], [controller, porch]])
  await ringAfterAMinute()
  assert.equal(calls, 1)

  simulation.heal()
  await ringAfterAMinute()
  assert.equal(calls, 1)
  await simulation.stop()
})
