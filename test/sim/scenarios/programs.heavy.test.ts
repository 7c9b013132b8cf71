/** The life of programs: how they start, crash, pause and fail. */

import fs, { writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { createGzip, gzip, gzipSync } from 'node:zlib'
import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, play, playProgram, seenBy } from '../../support/scenarios.ts'

t.test('a program starts again after a crash, and its timers die with it', async (t) => {
  const main = (see, { lyre, restarts, signal }) => {
    see(`${lyre.name} ${restarts}`)
    setTimeout(see, 2_000, `timer ${restarts}`)
    signal.addEventListener('abort', () => restarts === 0 && see('ended'))
  }
  const seen = await seenBy(main, [fault('power', 1_000, 500)])
  t.same(seen, ['ada 0', 'ended', 'ada 1', 'timer 1'])
})

t.test('each start reads the options of its node again', async (t) => {
  const node = { name: 'first' }
  const names = []
  const main = ({ lyre }) => {
    names.push(lyre.name)
    node.name = 'second'
  }
  const define = ({ program, always }) => {
    program('ada', main, { node })
    always('nothing', () => true)
  }
  await play(define, [fault('power', 1_000, 500)])
  t.same(names, ['first', 'second'])
})

t.test('a program finds its disk again, and calls that were under way die with it', async (t) => {
  const main = async (see, { disk, restarts }) => {
    if (restarts > 0) return see(await disk.readFile('note', 'utf8'))
    await disk.writeFile('note', 'kept')
    await sleep(1_000 - performance.now())
    await disk.writeFile('note', 'lost', { flag: 'r+' }).finally(() => see('settled'))
  }
  t.same(await seenBy(main, [fault('kill', 1_000, 500)]), ['kept'])
})

t.test('the timers of a paused program wait, and promises resolve between them', async (t) => {
  const main = (see) => {
    void sleep(1_500).then(() => {
      see(performance.now())
      clearTimeout(second)
    })
    const second = setTimeout(see, 1_600, 'second')
  }
  t.same(await seenBy(main, [fault('pause', 1_000, 3_000)]), [4_000])
})

t.test('code that goes on after its process has died has no effect', async (t) => {
  let release = () => {}
  const gate = new Promise<void>((resolve) => {
    release = resolve
  })
  const main = async (see, { restarts }) => {
    if (restarts > 0) return release()
    await gate
    setTimeout(see, 1, 'timer')
    throw new Error('too late')
  }
  t.same(await seenBy(main, [fault('kill', 100, 100)]), [])
})

t.test('a program that loads first misses no event', async (t) => {
  const met = []
  await play(({ program, always }) => {
    const main = async ({ lyre, index }) => {
      await sleep(500 * index)
      lyre.on('enter', ({ peer }) => met.push(peer.name))
    }
    program('till', main, { count: 2 })
    always('nothing', () => true)
  })
  t.same(met.sort(), ['till-1', 'till-2'])
})

t.test('programs that never return call each other on a sealed network', async (t) => {
  const clock = defineService('clock')
  let answer: unknown
  const { verdict } = await play(({ program, eventually, networkKey }) => {
    const serving = ({ lyre }) =>
      serve(lyre, clock, { read: () => sleep(100, new Date().getUTCFullYear()) })
    const asking = async ({ lyre }) => {
      for (;;) answer = await use(lyre, clock).read()
    }
    program('server', serving, { node: { networkKey } })
    program('client', asking, { node: () => ({ networkKey }) })
    program('outsider', ({ lyre }) => lyre.on('enter', () => t.fail('an outsider got in')))
    eventually('answered', () => answer === 2026)
  })
  t.equal(verdict, 'passed')
})

t.test('running has the copies that have returned and are neither paused nor down', async (t) => {
  const seen = new Set()
  const schedule = [fault('pause', 2_000, 1_000), fault('kill', 4_000, 1_000)]
  await play(({ program, always }) => {
    const adas = program('ada', ({ restarts }) => sleep(100, restarts))
    always('look', () => Boolean(seen.add(`${adas.copies[0].status} [${adas.running}]`)))
  }, schedule)
  t.same([...seen], ['starting []', 'running [0]', 'paused []', 'down []', 'running [1]'])
})

t.test('a method that a check calls sees the clock of its machine', async (t) => {
  class Lease {
    #at = 0
    renew() {
      this.#at = performance.now()
    }
    get isFresh() {
      return performance.now() - this.#at < 500
    }
    isAsOldAs(other) {
      return this.#at === other.#at
    }
  }

  const { failure } = await play(
    ({ program, always }) => {
      const leases = program('ada', async () => {
        const lease = new Lease()
        setInterval(() => lease.renew(), 100)
        return sleep(200, Object.freeze(lease))
      })
      always('fresh', () => leases.running.every((one) => one.isFresh && one.isAsOldAs(one)))
    },
    [fault('sleep', 1_000, 5_000)],
  )
  t.equal(failure, undefined)
})

t.test('an error that a program does not catch fails the run, with its line', async (t) => {
  const boom = () => {
    throw new Error('boom')
  }
  const mains = {
    start: boom,
    'async start': () => sleep(1).then(boom),
    timer: () => setTimeout(boom, 1),
    promise: () => void sleep(1).then(boom),
    tick: () => process.nextTick(boom),
    microtask: () => queueMicrotask(boom),
    listener: () => AbortSignal.timeout(1).addEventListener('abort', boom),
    handler: ({ lyre }) =>
      lyre
        .on('stop', boom)
        .start()
        .then(() => lyre.stop()),
    clock: ({ lyre }) => lyre.clock.schedule(1, boom),
  }

  for (const [where, main] of Object.entries(mains)) {
    const { failure } = await playProgram(main)
    const expected = { kind: 'error', check: 'ada does not throw', text: 'ada threw Error: boom' }
    t.match(
      failure,
      { ...expected, program: 'ada', stack: /^at .*programs\.heavy\.test\.ts:\d+/ },
      where,
    )
  }
})

t.test('a program cannot end the real process, or leave listeners on it', async (t) => {
  const count = process.listenerCount('SIGTERM')
  const { failure } = await playProgram(() => process.once('SIGTERM', () => {}).exit(3))
  t.match(failure.text, 'process.exit(3)')
  t.equal(process.listenerCount('SIGTERM'), count)
})

t.test('a program that uses real I/O is told so', async (t) => {
  const file = `${t.testdir()}/note`
  for (const main of [() => writeFileSync(file, ''), () => void readFile('package.json')]) {
    const { warnings } = await playProgram(main)
    t.match(
      warnings,
      wholeList([/^ada uses real files at .*programs\.heavy\.test\.ts:\d+.*Use the `disk`/]),
    )
  }
})

t.test('each blocking change of the real disk is noticed, and reading is not', async (t) => {
  const folder = t.testdir({ old: '' })
  const warningsOf = async (main) => (await playProgram(main)).warnings.length
  t.equal(await warningsOf(() => fs.closeSync(fs.openSync(`${folder}/old`, 'r'))), 0)
  t.equal(await warningsOf(() => fs.closeSync(fs.openSync(`${folder}/new`, 'a'))), 1)
  t.equal(await warningsOf(() => fs.copyFileSync(`${folder}/old`, `${folder}/copy`)), 1)
  t.equal(await warningsOf(() => fs.unlinkSync(`${folder}/old`)), 1)
})

t.test('with strict, real I/O ends the run, also if the program catches errors', async (t) => {
  const define = ({ program, always }) => {
    program('ada', () => readFile('package.json').catch(() => {}))
    always('nothing', () => true)
  }
  const run = (one, options) => runScenario(one, planScenario(one, { seed: 1, ...options }))
  const refusal = { name: 'UsageError', message: /^ada uses real files at .*Use the `disk`/ }
  const short = { faults: 'none', stormMs: 0, calmMs: 1_000 }
  await t.rejects(run(scenario(define, { ...short, strict: true })), refusal)
  await t.rejects(run(scenario(define, short), { strict: true }), refusal)
  await t.resolves(run(scenario(define, { ...short, strict: true }), { strict: false }))
  await t.rejects(async () => run(scenario(define, { strict: 'no' })), /strict has to be/)
})

t.test('a program that compresses a stream is told that this takes real time', async (t) => {
  const streaming = await playProgram(() => void createGzip().end('log'))
  t.match(
    streaming.warnings,
    wholeList([/^ada uses real zlib streams at .*programs\.heavy\.test\.ts:\d+.*gzip\(\)/]),
  )
  const whole = await playProgram(() => gzip(gzipSync('log'), () => {}))
  t.same(whole.warnings, [])
})

t.test('a node that cannot start on a broken disk is started again later', async (t) => {
  const define = ({ program, eventually }) => {
    const adas = program('ada', ({ lyre }) => lyre, { node: { state: 'state' } })
    eventually('started', () => adas.running.some((lyre) => lyre.endpoint !== undefined))
  }
  for (const kind of ['full', 'readonly']) {
    const { failure } = await play(define, [fault(kind, 0, 3_000), fault('kill', 100, 100)])
    t.equal(failure, undefined, kind)
  }
})

t.test('a spared program is not hit by those faults', (t) => {
  const spared = scenario(({ program, always }) => {
    program('judge', () => {}, { spare: true })
    program('store', () => {}, { spare: ['power', 'clock'] })
    program('till', () => {}, { count: 3 })
    always('nothing', () => true)
  })
  const kinds = { checker: new Set(), store: new Set(), 'till-1': new Set() }
  for (let seed = 1; seed <= 30; seed++) {
    for (const { kind, by = kind, machines, others = [] } of planScenario(spared, { seed })
      .schedule) {
      for (const name of [...machines, ...others]) kinds[name]?.add(by)
    }
  }
  t.same([...kinds.checker], [])
  t.same([...kinds['till-1']].filter((kind) => !kinds.store.has(kind)).sort(), ['clock', 'power'])
  t.end()
})
