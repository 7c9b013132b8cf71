/** When checks pass and fail, and what a scenario that is written wrongly is told. */

import assert from 'node:assert/strict'
import t from 'tap'
import { planScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, play } from '../../support/scenarios.ts'

/** Runs checks of a counter that counts tenths of a second. */
function playCounter(addChecks) {
  return play((tools) => {
    const counter = { count: 0 }
    tools.program('ada', () => setInterval(() => counter.count++, 100))
    addChecks(tools, counter)
  })
}

t.test('always fails at the callback that makes it false', async (t) => {
  const verdict = await playCounter(({ always }, one) => always('not 7', () => one.count !== 7))
  const failure = { kind: 'always', check: 'not 7', at: 700, text: '"not 7" was false' }
  t.match(verdict, { verdict: 'failed', failure, virtualSeconds: 0.7 })
})

t.test('a check that throws fails with its message and its line', async (t) => {
  const { failure } = await playCounter(({ always }, one) =>
    always('small', () => assert.ok(one.count < 3, 'too large') ?? true),
  )
  t.match(failure, { at: 300, text: /"small" threw .*too large/, stack: /checks\.test\.ts:\d+/ })
})

t.test('eventually has to be true after the calm, not before', async (t) => {
  const { failure } = await playCounter(({ eventually }, one) => {
    eventually('late', () => one.count === 103)
    eventually('early', () => one.count < 50)
  })
  t.match(failure, { kind: 'eventually', check: 'early', at: 15_000 })
})

t.test('sometimes is reported, and fails no run', async (t) => {
  const verdict = await playCounter(({ sometimes }, one) => {
    sometimes('seven', () => one.count === 7)
    sometimes('negative', () => one.count < 0)
  })
  t.match(verdict, { verdict: 'passed', sometimes: { seven: true, negative: false } })
})

t.test('sometimes may look at the state of a copy that is down', async (t) => {
  const define = ({ program, sometimes }) => {
    const [ada] = program('ada', ({ restarts }) => ({ isBack: restarts > 0 })).copies
    sometimes('back', () => ada.state?.isBack)
  }
  t.same((await play(define, [fault('kill', 100, 100)])).sometimes, { back: true })
})

t.test('the calm begins when the last fault is repaired', async (t) => {
  const { failure } = await play(
    ({ program, always }) => {
      const adas = program('ada', ({ calm }) => calm)
      always('storm', () => adas.running.every((calm) => !calm()))
    },
    [fault('clock', 1_000, 2_000, { byMs: 1 })],
  )
  t.equal(failure.at, 3_000)
})

t.test('checks do not pass because a program never gets into running', async (t) => {
  const { failure } = await play(({ program, eventually }) => {
    const adas = program('ada', () => new Promise(() => {}))
    eventually('all is well', () => adas.running.every(() => false))
  })
  t.match(failure, { check: 'ada starts', text: /^ada had still not returned/ })
})

t.test(
  'checks see the problems of all nodes, and a failure has those that were open',
  async (t) => {
    const { failure } = await play(({ program, always, problems }) => {
      program('ada', ({ lyre }) => setTimeout(() => lyre.report('dry', 'no water'), 500))
      always('all is well', () => problems().length === 0)
    })
    t.match(failure, {
      at: 500,
      problems: wholeList([{ name: 'ada', code: 'dry', text: 'no water' }]),
    })
  },
)

t.test('a sync is as slow as its machine says', async (t) => {
  const ats = []
  await play(
    ({ program, eventually, now }) => {
      program('ada', ({ disk }) => {
        setTimeout(() => disk.sync('/').then(() => ats.push(Math.floor(now() / 1_000))), 1_000)
      })
      eventually('it has synced', () => ats.length > 0)
    },
    [fault('machine', 0, 2_000, { settings: { syncMs: 3_000 } })],
  )
  t.same(ats, [4])
})

t.test('a wrong scenario gets an error that says what to do', async (t) => {
  const idle = () => {}
  const whole = (add) => (tools) => {
    tools.program('ada', idle)
    tools.always('fine', () => true)
    return add(tools)
  }

  const cases = [
    [({ always }) => always('fine', () => true), /has no program/],
    [({ program }) => program('ada', idle), /has no check/],
    [whole(() => null.field), /the scenario threw at .*checks\.test\.ts:\d+.*TypeError/],
    [whole(async () => {}), /function of the scenario is async/],
    [whole(({ program }) => program('ada', idle, { count: 2 })), /two programs have the name ada/],
    [whole(({ eventually }) => eventually('fine', idle)), /two checks have the name "fine"/],
    [whole(({ always }) => always(() => true)), /needs a name and a function/],
    [whole(({ always }) => always('later', async () => true)), /"later" is async/],
    [whole(({ eventually }) => eventually('void', idle)), /"void" returned undefined/],
    [whole(({ sometimes }) => sometimes('size', () => 1)), /"size" returned a number/],
    [whole(({ program }) => program('bob', idle, { count: 0 })), /count has to be/],
    [whole(({ program }) => program('bob', idle, { copies: 2 })), /no option copies/],
    [whole(({ program }) => program('bob', idle, { spare: ['fire'] })), /spare has to be/],
    [whole(({ program }) => program('bob', idle, { node: { nmae: 'b' } })), /node of bob .*nmae/],
    [whole(({ program }) => program('bob', idle, { node: { interface: 'x' } })), /node of bob/],
  ]

  for (const [define, message] of cases) {
    await t.rejects(play(define), { name: 'UsageError', message }, String(message))
  }

  t.throws(() => scenario(whole(idle), { seeds: 1 }), /no option seeds/)
  t.throws(() => planScenario(scenario(whole(idle), { calmMs: '1s' }), { seed: 1 }), /calmMs has/)
})
