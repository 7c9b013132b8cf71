/** The files of docs/guide/recipes.md, saved in a new project, do what the page says. */

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t, { type Test } from 'tap'
import { exportFeed } from '../../src/libraries/feeds/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { run, startCommand } from '../support/command.ts'
import { buildOnce, copyColdStore } from '../support/example-projects.ts'
import { newFolder } from '../support/folders.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'
import { play } from '../support/scenarios.ts'

const MINUTE = 60_000
/** The simulator leaves the dashboard out. Its role has the rights of a tab. */
const AS_TAB = { roles: ['cold-store@dashboard'] }
const PAGE = readFileSync(new URL('../../docs/guide/recipes.md', import.meta.url), 'utf8')

const file = buildOnce(copyColdStore(newFolder(t)))
const folder = dirname(file)

/**
 * Plays a script in the cold store. Its second argument has the state of the hardware and of the
 * webhook. The script uses `assert`, because tap cannot report in virtual time.
 */
async function playStore(t: Test, steps, more = (_) => {}) {
  const store = {
    celsius: 4,
    isProbeBroken: false,
    isCooling: false,
    answer: () => new Response(),
    messages: [],
    /** The accepted messages of the alarm on one machine. */
    from: (machine: string) =>
      store.messages.flatMap((text) => text.split(`${machine}/alarm: `).slice(1)),
    compressor: undefined,
  }
  const hardware = {
    async readCelsius() {
      if (store.isProbeBroken) throw new Error('the probe does not answer')
      return store.celsius
    },
    switchRelay(isOn: boolean) {
      store.isCooling = isOn
    },
  }
  async function webhook(request: Request) {
    const { text } = await request.json()
    const response = await store.answer()
    if (response.ok) store.messages.push(text)
    return response
  }

  const modules = { './hardware.js': hardware }
  const programs = { sensor: { modules }, compressor: { modules }, alarm: { fetch: webhook } }
  const { failure } = await play((tools) => {
    store.compressor = tools.project({ file, programs }).program('compressor').copies[0]
    more(tools)
    tools.script((hands) => steps(hands, store))
  })
  t.equal(failure, undefined)
}

t.test('an open door rings no alarm, and a store that hovers at the limit rings once', (t) =>
  playStore(t, async ({ sleep }, store) => {
    async function hold(celsius: number, minutes: number) {
      store.celsius = celsius
      await sleep(minutes * MINUTE)
    }
    await hold(9, 1)
    await hold(4, 2)
    assert.deepEqual(store.messages, [])

    for (const celsius of [9, 7, 9]) await hold(celsius, 3)
    await hold(4, 16)
    for (const machine of ['pi-2', 'pi-3']) {
      const warm = 'pi-1/sensor is too warm, pi-2/sensor is too warm'
      assert.deepEqual(store.from(machine), [warm, 'all is well'])
    }
  }),
)

t.test('a store that stays warm is an alarm for the dashboard, and fails no check', (t) =>
  playStore(t, async ({ sleep, lyre }, store) => {
    const watch = lyre.watchStatus()
    store.celsius = 9
    await sleep(3 * MINUTE)
    const problems = watch.list().flatMap(({ problems }) => problems)
    const alarms = problems.map(({ subject, text, severity }) => `${severity} ${subject} ${text}`)
    assert.ok(alarms.includes('warning pi-2/sensor is too warm'))
  }),
)

t.test('a machine that was dead before the alarm started is reported, also its own', (t) =>
  playStore(t, async ({ off, on, sleep }, store) => {
    off('pi-3')
    off('pi-2')
    await sleep(MINUTE)
    on('pi-2')
    await sleep(4 * MINUTE)
    assert.deepEqual(store.messages, ['pi-2/alarm: pi-3/logger is silent'])
  }),
)

t.test('an alarm outlasts a webhook that hangs and fails, although its cause has ended', (t) =>
  playStore(t, async ({ off, on, sleep }, store) => {
    const failed = () => new Response(null, { status: 503 })
    store.answer = () => sleep(MINUTE).then(failed)
    off('pi-1')
    await sleep(3 * MINUTE)
    on('pi-1')
    store.answer = Response.error
    await sleep(MINUTE)
    store.answer = failed
    await sleep(16 * MINUTE)
    store.answer = () => new Response()
    await sleep(MINUTE)
    assert.deepEqual(store.from('pi-3'), [
      'pi-1/sensor is silent, pi-1/compressor is silent',
      'all is well',
    ])
  }),
)

t.test('a command or tab that exits rings no alarm, and neither does a short blackout', (t) =>
  playStore(
    t,
    async ({ off, on, sleep, lyre }, store) => {
      await lyre.findValues('temperature')
      await sleep(20_000)
      await lyre.stop()
      off('phone')
      await sleep(3 * MINUTE)

      const machines = ['pi-3', 'pi-2', 'pi-1']
      machines.forEach(off)
      for (const machine of machines) await sleep(30_000).then(() => on(machine))
      await sleep(3 * MINUTE)
      assert.deepEqual(store.messages, [])
    },
    ({ program }) => program('phone', () => {}, AS_TAB),
  ),
)

t.test('broken probes stop the compressor and ring the alarm', (t) =>
  playStore(t, async ({ sleep, runUntil }, store) => {
    store.celsius = 6
    await runUntil(() => store.isCooling, { timeoutMs: 4 * MINUTE })
    store.isProbeBroken = true
    await runUntil(() => !store.isCooling, { timeoutMs: 32_000 })
    await sleep(3 * MINUTE)
    assert.equal(store.from('pi-3').at(-1), 'pi-1/sensor is silent, pi-2/sensor is silent')
    store.isProbeBroken = false
    await sleep(MINUTE)
  }),
)

t.test('the compressor is off after a stop or a crash, and then rests for three minutes', (t) =>
  playStore(t, async ({ sleep, runUntil }, store) => {
    store.celsius = 6
    for (const [signal, timeoutMs] of [
      ['SIGKILL', 3_000],
      ['SIGTERM', 900],
    ]) {
      await sleep(170_000)
      assert.ok(!store.isCooling)
      await runUntil(() => store.isCooling)
      store.compressor.kill(signal)
      await runUntil(() => !store.isCooling, { timeoutMs })
    }
  }),
)

t.test('the settings of a phone survive a blackout, and rule the compressor and the alarm', (t) => {
  async function phone({ lyre, restarts }) {
    if (restarts > 0) return
    const settings = await openMap(lyre, 'settings', { memory: true })
    await Promise.all([settings.set('target', 1), settings.set('limit', 3)])
  }
  return playStore(
    t,
    async ({ off, on, sleep }, store) => {
      await sleep(30_000)
      for (const machine of ['phone', 'pi-1', 'pi-2', 'pi-3']) off(machine)
      await sleep(1_000)
      for (const machine of ['pi-1', 'pi-2', 'pi-3']) on(machine)
      await sleep(4 * MINUTE)
      assert.ok(store.isCooling)
      assert.match(store.from('pi-3').at(-1), /is too warm/)
    },
    ({ program }) => program('phone', phone, AS_TAB),
  )
})

t.test('the CSV has each reading once, although the logger was off', (t) =>
  playStore(t, async ({ off, on, sleep, lyre }) => {
    await sleep(90_000)
    off('pi-3')
    await sleep(3 * MINUTE)
    on('pi-3')
    await sleep(MINUTE)

    let csv = ''
    const month = { feed: 'readings', since: '2025-12-15', until: '2026-01-15' }
    for await (const piece of exportFeed(lyre, month).csv()) csv += piece
    const [head, ...rows] = csv.trim().split(/\r?\n/)
    assert.equal(head, 'time,writtenAt,writer,celsius')
    for (const sensor of ['pi-1/sensor', 'pi-2/sensor']) {
      assert.equal(rows.filter((row) => row.endsWith(`,"${sensor}",4`)).length, 6, sensor)
    }
  }),
)

t.test('the project passes lyre sim', async (t) => {
  const flags = ['--seeds', '1..1', '--strict', '--fail-on-errors', '--repro', folder]
  t.match(await run(t, 'sim', '--project', file, ...flags), { code: 0, text: /1 passed/ })
})

t.test('the commands of the page work under lyre dev', NEEDS_SIGNALS, async (t) => {
  const project = ['--project', file]
  writeFileSync(join(folder, '.env.development'), 'WEBHOOK_URL=http://127.0.0.1:1/\n')
  const dev = startCommand(t, ['dev', ...project, '--listen', '0'])
  const [set, exportMonth] = PAGE.match(/(?<=^npx lyre )[^>\n]*\w/gm)
  const type = (line: string) => run(t, ...line.split(' '), '--dev', ...project)

  await dev.next('| resting')
  t.match(await type(set), { code: 0 })
  const untilNow = exportMonth.replace(/--since.*/, '--since 1h')
  t.match(await type(untilNow), { code: 0, text: /celsius.*pi-\d\/sensor",\d/s })
  dev.process.kill('SIGINT')
  await dev.exited
})
