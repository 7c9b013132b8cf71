/** How the installed updater watches the programs between updates. */

import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import t from 'tap'
import { monitorPrograms } from '../../../src/fleet/updater/program-monitor.ts'
import { INTERNALS } from '../../../src/node/node-internals.ts'
import { ENABLED, unitOf } from '../../../src/project/machine-paths.ts'
import { parseMemoryMax, parseRestartBlocked } from '../../../src/project/setting-parsers.ts'
import { createPi } from '../../support/installed-programs.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

/** @returns a function that lets seconds pass, and returns the problems then. */
function watch(pi, isOnTrial = false, updates = {}) {
  const problems = new Map<string, string>()
  let round: () => Promise<void>
  const lyre = {
    clock: {
      bootId: () => pi.bootId ?? 'first',
      uptime: () => pi.seconds * 1_000,
      wall: () => pi.seconds * 1_000,
    },
    report(code, text, { subject }) {
      problems.set(code, `${code} ${subject}: ${text}`)
      return () => problems.delete(code)
    },
  }
  INTERNALS.set(lyre, {
    everyTick(_, given) {
      round = given
    },
  })
  monitorPrograms(
    lyre as never,
    pi.installed,
    () => {},
    Object.assign(updates, { isOnTrial, handleRuns: (runs) => Object.assign(pi, { runs }) }),
  )
  return async (seconds, code = /^(?!program-crashed)/) => {
    for (let count = 0; count < seconds; count++) await pi.pause(1_000).then(round)
    return [...problems.values()].filter((text) => code.test(text)).join('\n')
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

const CRASHED = /^program-crashed/

/** Makes a version the active one, as an update does. */
function activate(pi, version: string): void {
  const at = (path) => pi.installed.machine.at(`/opt/lyre/${path}`)
  mkdirSync(at('.root'), { recursive: true })
  for (const [path, target] of [
    ['app', '.root/current/app'],
    ['.root/current', version],
  ]) {
    rmSync(at(path), { force: true })
    symlinkSync(target, at(path))
  }
}

t.test(
  'each crash is counted for its version, with its place and no output',
  NEEDS_PROC,
  async (t) => {
    const output = 'Error: secret\n    at /opt/lyre/.root/one/app/lib/a.js:7:1\n'
    const pi = createPi(t, { crashesAt: 3, output })
    activate(pi, 'one')
    const after = watch(pi)
    await after(12).then(pi.start)
    t.match(
      await after(12, CRASHED),
      /crashed 2 times in version one, last at 1970-01-01 00:00 UTC in lib\/a.js:7: see/,
    )

    activate(pi, 'two')
    pi.start()
    await after(12)
    t.match(
      pi.runs,
      wholeList([
        {
          state: 'restarted',
          crashes: wholeList([
            { version: 'one', count: 2 },
            { version: 'two', count: 1 },
          ]),
        },
      ]),
    )
    t.notMatch(pi.installed.machine.read('/opt/lyre/.install/app/crashes.json'), 'secret')
  },
)

t.test(
  'an exit with 0, SIGTERM and a stop are no crashes, unlike SIGKILL',
  NEEDS_PROC,
  async (t) => {
    const endOf = async (ending, change = {}) => {
      const pi = createPi(t, { crashesAt: 3, ending })
      await watch(Object.assign(pi, change))(8)
      return `${pi.runs[0].state} ${pi.runs[0].crashes.length}`
    }
    t.equal(await endOf('ExecMainCode=1\nExecMainStatus=0'), 'restarted 0')
    t.equal(await endOf('ExecMainCode=2\nExecMainStatus=15'), 'restarted 0')
    t.equal(await endOf('ExecMainCode=2\nExecMainStatus=9'), 'restarted 1')
    t.equal(await endOf('ExecMainCode=2\nExecMainStatus=15', { isStopped: true }), 'stopped 0')
  },
)

t.test('a crash is shown for a day, also after a power cut', NEEDS_PROC, async (t) => {
  const pi = createPi(t, { crashesAt: 3 })
  await watch(pi)(5)
  Object.assign(pi, { version: {}, bootId: 'second' }).start()
  const after = watch(pi)
  t.match(await after(1, CRASHED), /crashed once/)
  pi.seconds += 86_400
  t.equal(await after(1, CRASHED), '')
})

t.test(
  'a version that mends a loop ends it, and gets none of its crashes',
  NEEDS_PROC,
  async (t) => {
    const pi = createPi(t, { crashesAt: 3 })
    const updates = {}
    activate(pi, 'one')
    const after = watch(pi, false, updates)
    for (let count = 0; count < 3; count++) await after(9).then(pi.start)

    activate(pi, 'two')
    Object.assign(updates, { isOnTrial: true, isSwitching: true })
    await after(6)
    Object.assign(pi, { version: {} }).start()
    updates.isSwitching = false
    await after(6)
    updates.isOnTrial = false
    t.equal(await after(1), '')
    t.same(pi.runs, [
      {
        program: '',
        state: 'steady',
        crashes: [{ version: 'one', count: 3, location: undefined }],
      },
    ])
  },
)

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
  t.match(await afterThreeRuns({ crashesAt: 30 }), wholeList([/^monitor-failed/, /^$/]))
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

t.test('a program whose unit is disabled is a problem, although it runs', NEEDS_PROC, async (t) => {
  const pi = createPi(t, {})
  const after = watch(pi)
  await pi.installed.machine.write(`${ENABLED}/app-updates.service`, '')
  t.match(await after(1), /is disabled, so it will not start after a reboot/)
  await pi.installed.machine.write(
    `${ENABLED}/${unitOf('app', pi.installed.settings.programs[0])}`,
    '',
  )
  t.equal(await after(1), '')
})
