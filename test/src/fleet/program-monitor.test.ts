/** How the installed updater watches the programs between updates. */

import t from 'tap'
import { setInternals } from '../../../src/base/internals.ts'
import { monitorPrograms } from '../../../src/fleet/updater/program-monitor.ts'
import { parseMemoryMax, parseRestartBlocked } from '../../../src/project/setting-parsers.ts'
import { createPi } from '../../support/installed-programs.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

/** @returns a function that lets seconds pass, and returns the problems then. */
function watch(pi, isOnTrial = false): (seconds: number) => Promise<string> {
  const problems = new Map<string, string>()
  let round: () => Promise<void>
  const lyre = {
    clock: {},
    report(code, text, { subject }) {
      problems.set(code, `${code} ${subject}: ${text}`)
      return () => problems.delete(code)
    },
  }
  setInternals(lyre, {
    everyTick(_, given) {
      round = given
    },
  })
  monitorPrograms(lyre as never, pi.installed, () => {}, { isOnTrial })
  return async (seconds) => {
    for (let count = 0; count < seconds; count++) await pi.pause(1_000).then(round)
    return [...problems.values()].join('\n')
  }
}

t.test('a program that crashes is a problem, and a stopped one is none', NEEDS_PROC, async (t) => {
  const pi = createPi(t, { crashesAt: 3, output: 'Error: secret\n    at /app/a.js:7:1\n' })
  const after = watch(pi)
  t.equal(await after(2), '')
  t.match(
    await after(5),
    /^monitor-failed .* does not keep running, and fails at \/app\/a.js:7: see/,
  )
  pi.version = {}
  pi.start()
  t.match(await after(10), 'monitor-failed', 'it may crash again')
  t.equal(await after(20), '')
  pi.isStopped = true
  t.equal(await after(6), '')
})

t.test('a stopped program of a project file is a problem', NEEDS_PROC, async (t) => {
  const pi = createPi(t, {}, { programs: [{ name: 'fan', kind: 'run', wasUnnamed: true }] })
  const after = watch(pi)
  t.equal(await after(2), '')
  pi.isStopped = true
  t.match(await after(6), 'the program fan does not run')
  t.equal(await watch(pi, true)(2), '', 'except in the trial of a deploy')
})

t.test('a slow crash loop is a lasting problem, unlike restarts', NEEDS_PROC, async (t) => {
  const afterThreeRuns = async (behaviour, isOnTrial = false) => {
    const pi = createPi(t, behaviour)
    const after = watch(pi, isOnTrial)
    for (let count = 0; count < 3; count++) await after(35).then(pi.start)
    pi.version = {}
    pi.start()
    return [await after(40), await after(45)]
  }
  t.match(await afterThreeRuns({ crashesAt: 30 }), [/^monitor-failed/, /^$/])
  t.same(await afterThreeRuns({}), ['', ''])
  t.same(await afterThreeRuns({ crashesAt: 30 }, true), ['', ''], 'or failed deploys')
})

t.test('a blocked node is reported by its name, and left alone', NEEDS_PROC, async (t) => {
  const pi = createPi(t, { nodeAt: 0, blocked: [1, 30] })
  const after = watch(pi)
  t.equal(await after(6), '')
  t.match(await after(5), /^program-blocked pump: app.service is blocked/)
  t.same([await after(20), pi.commands], ['', []])
})

t.test('a node whose process has ended is not blocked', NEEDS_PROC, async (t) => {
  t.equal(await watch(createPi(t, { nodeAt: 0, childEndsAt: 2 }))(15), '')
})

t.test('a program that hangs at a later start is reported', NEEDS_PROC, async (t) => {
  const pi = createPi(t, { nodeAt: 0 })
  await watch(pi)(125)
  pi.version = {}
  pi.start()
  t.match(await watch(pi)(125), /^program-blocked app.service: .* has no node/)
})

t.test('the settings restart a program that is blocked or too large', NEEDS_PROC, async (t) => {
  for (const [behaviour, settings, flag] of [
    [{ nodeAt: 0, blocked: [0, 999] }, { restartBlockedMs: 20_000 }, '--restart-blocked'],
    [{ leak: 1 }, { memoryBytesMax: 20 * 2 ** 20 }, '--memory-max'],
  ] as const) {
    const pi = createPi(t, behaviour, settings)
    const after = watch(pi)
    await after(20)
    t.same(pi.commands, [])
    t.match(await after(5), RegExp(`program-restarted .*${flag}`))
    t.same(pi.commands, ['kill', 'restart'])
  }
})

t.test('a limit can be turned off, and is refused if no program could keep it', async (t) => {
  t.same(['1m', 'off'].map(parseRestartBlocked), [60_000, 0])
  t.same(['64M', 'off'].map(parseMemoryMax), [2 ** 26, 0])
  t.throws(() => parseRestartBlocked('1s'), /at least 5s/)
  t.throws(() => parseMemoryMax('1M'), /at least 16M/)
  for (const text of ['200', '50%']) t.throws(() => parseMemoryMax(text), /such as 64M/)
})

t.test(
  'the automatic limit restarts a large program when memory runs out',
  NEEDS_PROC,
  async (t) => {
    const problemsWith = (leak: number, availableKb: number) => {
      const pi = createPi(t, { leak }, { memoryBytesMax: 'auto' })
      pi.put('/proc/meminfo', `MemTotal: 1000000 kB\nMemAvailable: ${availableKb} kB\n`)
      return watch(pi)(6)
    }
    t.match(await problemsWith(100, 50_000), /restarted, because it was about to use up/)
    t.equal(await problemsWith(100, 200_000), '', 'the machine has room')
    t.equal(await problemsWith(10, 50_000), '', 'another process is the cause')
  },
)
