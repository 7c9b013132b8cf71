/** What a Simulation does with the errors of every(). */

import assert from 'node:assert'
import t from 'tap'
import { Simulation } from '../../sim/simulation.ts'
import { play } from '../support/scenarios.ts'

async function runRounds(round: (end: () => void, simulation: Simulation) => unknown) {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  await lyre.start()
  const ending = new AbortController()
  void lyre.every(100, () => round(() => ending.abort(), simulation), { signal: ending.signal })
  await simulation.run(1_000)
  await simulation.stop()
}

t.test('run() throws a failed assertion of a round', async (t) => {
  await t.rejects(
    runRounds(() => assert.equal(1, 2)),
    { name: 'AssertionError' },
  )
  await t.rejects(
    runRounds(async (end, simulation) => {
      await simulation.sleep(50)
      end()
      assert.fail('in the last round')
    }),
    /in the last round/,
  )
  const ofJest = Object.assign(new Error('expect(received)'), { matcherResult: { pass: false } })
  await t.rejects(
    runRounds(() => Promise.reject(ofJest)),
    ofJest,
  )
})

t.test('the loop goes on after any other error', async (t) => {
  let count = 0
  await runRounds(() => Promise.reject(new TypeError(`round ${++count}`)))
  t.ok(count >= 10)
})

t.test('in a scenario, a failed assertion of a round is only a warning', async (t) => {
  const { verdict, warnings } = await play(({ program, always }) => {
    always('nothing', () => true)
    program('ada', ({ lyre }) => void lyre.every(1_000, () => assert.fail('no water')))
  })
  t.equal(verdict, 'passed')
  t.match(warnings.join(), /no water/)
})
