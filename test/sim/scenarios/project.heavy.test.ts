/** The tool project(), which gives a scenario the machines of a project file. */

import { createRequire } from 'node:module'
import t, { type Test } from 'tap'
import type { ProjectOptions, SimulatedProject } from '../../../sim/index.ts'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { writeProject } from '../../support/program-files.ts'

const IDLE = 'setInterval(() => {}, 1_000);'
const START = `import { startLyre } from 'lyre'; import fs from 'node:fs'
  const lyre = await startLyre();`
const ONE = { run: 'one.mjs' }
const AS_ROOT = { machines: { pi: { programs: ['one'], root: true } } }
const PAIR = { programs: { one: ONE, two: ONE }, machines: { pi: { programs: ['one', 'two'] } } }

/**
 * Writes a project whose program `one` has this code.
 * @returns the project file.
 */
function write(t: Test, code: string, settings: object = {}, files: object = {}): string {
  const base = { programs: { one: ONE }, machines: { pi: { programs: ['one'] } } }
  const text = JSON.stringify({ name: 'site', app: 'dist', ...base, ...settings })
  return writeProject(t, { 'lyre.jsonc': text, 'dist/one.mjs': code, ...files })
}

async function play(file: string, schedule = [], options: ProjectOptions = {}) {
  let site: SimulatedProject
  const made = scenario(({ project }) => {
    site = project({ file, ...options })
  })
  const lines: string[] = []
  const output = ({ at, name, text }) => lines.push(`${Math.floor(at / 1_000)} ${name}: ${text}`)
  const plan = { seed: 1, stormMs: 0, calmMs: 20_000, schedule }
  return { ...(await runScenario(made, plan, { output })), lines, site }
}

function crash(name: string, by: string, at: number, ms: number): object {
  return { kind: 'crash', machines: [name], by, at, ms }
}

t.test('a program gets its name, arguments, variables and state folder', async (t) => {
  const code = `${START} import os from 'node:os'; const { A, B, C, HOME } = process.env
    console.log(lyre.name, os.hostname(), process.argv[2], A, B, C, HOME, fs.existsSync(HOME))`
  const file = write(t, code, {
    programs: { one: { run: 'one.mjs --fast', env: { B: 'program' } } },
    machines: { pi: { programs: ['one'], env: { A: 'pi', B: 'pi', LYRE_INTERFACE: 'wlan0' } } },
  })
  const { site, verdict } = await play(file, [], { programs: { one: { env: { C: 'added' } } } })
  t.equal(verdict, 'passed')
  t.same(site.program('one').copies[0].output, [
    'pi/one pi --fast pi program added /var/lib/site/one true',
  ])
  t.throws(() => site.program('two'), /no simulated program two; it has one/)
  await t.rejects(play(file, [], { programs: { one: { count: 2 } } }), /count/)
})

t.test('programs of a machine are killed alone, but share its power and sleep', async (t) => {
  const file = write(t, `${IDLE} console.log('up')`, PAIR)
  const kill = crash('pi/one', 'kill', 1_000, 2_000)
  const restarts = async (...more: object[]) => (await play(file, [kill, ...more])).lines.slice(2)
  t.same(await restarts(), ['3 pi/one: up'])
  t.same(await restarts(crash('pi', 'power', 2_000, 3_000)), ['5 pi/one: up', '5 pi/two: up'])
  t.same(await restarts({ kind: 'sleep', machines: ['pi'], at: 2_000, ms: 3_000 }), [
    '5 pi/one: up',
  ])
})

t.test('spare protects a program and its machine, but not the processes beside it', async (t) => {
  const file = write(t, IDLE, PAIR)
  const made = scenario(({ project }) => project({ file, programs: { one: { spare: true } } }))
  const { schedule } = planScenario(made, { seed: 1, faults: 'crash,pause', stormMs: 600_000 })
  t.same(new Set(schedule.flatMap(({ machines }) => machines)), new Set(['pi/two']))
})

t.test('a missing right fails the run, even if the program catches the error', async (t) => {
  const code = `${START} try { lyre.set('level', 1) } catch {}`
  const playWith = (may: object) =>
    play(write(t, code, { programs: { one: { ...ONE, may } }, roles: { everyone: {} } }))
  t.match((await playWith({})).failure, {
    check: /rights/,
    problems: wholeList([{ code: 'forbidden' }]),
  })
  t.equal((await playWith({ set: ['level'] })).verdict, 'passed')
})

t.test('a program that hangs before its node starts again has not recovered', async (t) => {
  const lock = `${IDLE} if (fs.existsSync('/tmp/lock')) await new Promise(() => {})
    fs.writeFileSync('/tmp/lock', '');`
  const { failure } = await play(write(t, lock + START), [crash('pi/one', 'kill', 4_000, 100)])
  t.match(failure, { check: 'one runs again without a problem' })
})

t.test('a lasting problem fails the run, unless a left-out program explains it', async (t) => {
  const code = `${START} import { defineService, use } from 'lyre/services'
    lyre.every(1_000, () => use(lyre, defineService('photos')).take())`
  const serving = (service: string): string =>
    write(t, code, {
      programs: {
        one: { ...ONE, may: { call: ['photos.take'] } },
        camera: { lyre: 'pipe -- python3 camera.py', may: { serve: [service] } },
      },
      machines: { pi: { programs: ['one', 'camera'] } },
    })
  t.match(await play(serving('photos')), {
    verdict: 'passed',
    warnings: wholeList([/camera is left out/, /still had the problem round-failed/]),
  })
  const other = serving('films')
  t.match((await play(other)).failure, {
    problems: wholeList([{ code: 'round-failed' }, { code: 'nobody-heard' }]),
  })
  t.equal((await play(other, [], { tolerate: ['round-failed'] })).verdict, 'passed')
})

t.test('a secret is a placeholder, and fetch() succeeds with a warning', async (t) => {
  const code = 'const { url, ok } = await fetch(process.env.HOOK); console.log(url, ok)'
  const settings = { programs: { one: { ...ONE, secrets: ['HOOK'] } } }
  const { lines, warnings } = await play(write(t, code, settings, { '.env': 'HOOK=real' }))
  t.same(lines, ['0 pi/one: https://placeholder.invalid/HOOK true'])
  t.match(warnings, wholeList([/one uses fetch\(\)/]))
})

t.test('the working folder has the files that travel, until they are deleted', async (t) => {
  const code = `${IDLE} import fs from 'node:fs'
    fs.appendFileSync('texts/a', '!')
    fs.unlinkSync('texts/b')
    console.log(fs.readFileSync('texts/a', 'utf8'), ...fs.readdirSync('texts'))
    console.log(fs.existsSync('.env'), fs.existsSync('lyre.jsonc'))`
  const files = { 'dist/texts/a': 'A', 'dist/texts/b': '', 'dist/texts/c': '', 'dist/.env': '' }
  const { lines } = await play(write(t, code, AS_ROOT, files))
  t.same(lines, ['0 pi/one: A! a c', '0 pi/one: false false'])
})

t.test('a program can write only where its unit on the machine can', async (t) => {
  const outcomes = {
    "fs.appendFileSync('log.csv', '1')": 'EACCES',
    "fs.promises.writeFile('text', '1')": 'EACCES',
    "fs.unlinkSync('text')": 'EACCES',
    "fs.chmodSync('text', 0o666)": 'EACCES',
    "fs.accessSync('.', fs.constants.W_OK)": 'EACCES',
    "lyre.disk.mkdir('logs')": 'EACCES',
    "fs.mkdirSync('/home/pi/logs', { recursive: true })": 'EROFS',
    "fs.writeFileSync('/var/lib/site/a', '1')": 'EROFS',
    "fs.writeFileSync('/run/a', '1')": 'EROFS',
    "fs.writeFileSync(process.env.HOME + '/a', '1')": 'ok',
    "fs.mkdtempSync('/var/tmp/a')": 'ok',
    "fs.mkdirSync('orders', { recursive: true })": 'ok',
    "fs.writeFileSync(path.resolve('orders/a'), '1')": 'ok',
    "fs.readFileSync('orders/first')": 'ok',
    "saveFile(lyre.disk, 'db/count.json', '7')": 'ok',
    "fs.renameSync('orders/a', 'db/count.json')": 'EACCES',
    "fs.writeFileSync('/sys/led', '1')": 'ok',
    "fs.writeFileSync('/mnt/usb/a', '1')": 'ok',
  }
  const attempts = Object.keys(outcomes).map(
    (call) => `try { await ${call}; console.log('ok') } catch (e) { console.log(e.code ?? e) }`,
  )
  const code = `${START} import path from 'node:path'; import { saveFile } from 'lyre'
    ${attempts.join('\n')}`
  const settings = { data: ['orders', 'db/count.json'], exclude: ['!orders', '!orders/first'] }
  const file = write(t, code, settings, { 'dist/text': '', 'dist/orders/first': '' })
  const files = { '/sys/led': '0', '/mnt/usb/': '' }

  const { site, warnings } = await play(file, [], { programs: { one: { files } } })
  const [{ output, disk }] = site.program('one').copies
  t.same(output, Object.values(outcomes))
  t.equal(disk.readFile('db/count.json', 'utf8'), '7')
  t.match(warnings, [/one may not write in \/opt\/lyre\/site\b.*"data"/])
})

t.test('a crash at a forbidden write says where a program can write', async (t) => {
  const code = `${START} fs.writeFileSync('/run/lock', ''); fs.writeFileSync('/home/log', '')`
  const { failure } = await play(write(t, code, AS_ROOT))
  t.match(failure?.text, /EROFS.*'\/home\/log'.*state folder.*"data"/)
})

t.test('the folder above the application has no files of the project', async (t) => {
  const files = { 'a.json': '1', 'dist/a.json': '1', 'b.mjs': 'export const b = 1' }
  for (const code of [
    "fs.readFileSync(new URL('../a.json', import.meta.url))",
    "await fs.promises.readFile('../a.json')",
    "import a from '../a.json' with { type: 'json' }; console.log(a)",
    "import { b } from '../b.mjs'; console.log(b)",
  ]) {
    const { failure } = await play(write(t, START + code, {}, files))
    t.match(failure?.text, /(ENOENT|Cannot find).*"include"/, code)
  }
})

t.test('mocks replace packages and files, and a scenario overrides them', async (t) => {
  const code = `${IDLE} import { pin } from 'onoff'; import { probe } from './parts/probe.mjs'
    console.log(pin, probe, (await import('./parts/' + process.env.PART + '.mjs')).probe)`
  const mocks = { onoff: 'pin.mjs', './parts/probe.mjs': 'mock.mjs' }
  const files = {
    'dist/pin.mjs': 'export const pin = 7',
    'dist/parts/probe.mjs': 'export const probe = 1',
    'dist/mock.mjs':
      "import * as real from './parts/probe.mjs'; export const probe = real.probe + 1",
  }
  const file = write(t, code, { mocks, env: { PART: 'probe' } }, files)
  t.same((await play(file)).lines, ['0 pi/one: 7 2 2'])
  const programs = { one: { modules: { './parts/probe.mjs': { probe: 3 } } } }
  t.same((await play(file, [], { programs })).lines, ['0 pi/one: 7 3 3'])
})

t.test('the advice for real hardware names the mocks of the project file', async (t) => {
  const file = write(t, "import fs from 'node:fs'; fs.readFileSync('/dev/i2c-1')")
  await t.rejects(play(file), /uses \/dev\/i2c-1 .* "mocks" in the project file/)
})

t.test('the timeline shows each program, on the side of its machine', async (t) => {
  const file = write(t, START, PAIR)
  const moments = []
  const schedule = [{ kind: 'partition', machines: ['pi'], at: 500, ms: 100 }]
  await runScenario(
    scenario(({ project }) => project({ file })),
    { seed: 1, stormMs: 0, calmMs: 0, schedule },
    { moment: (moment) => moments.push(moment) },
  )
  const started = moments.filter(({ text }) => text === 'starts').map(({ node }) => node)
  t.same(started.sort(), ['pi/one', 'pi/two'])
  t.same(
    moments
      .filter(({ who, text }) => who === 'pi/one' && /create/.test(text))
      .map(({ text }) => text),
    ['is created on pi', 'creates a node'],
  )
  t.match(moments.find(({ begins }) => begins).begins, {
    text: 'separates pi from',
    sides: wholeList([['pi/one', 'pi/two']]),
  })
})

t.test('on a WiFi each machine has its updater, also those that a trial adds', async (t) => {
  const file = write(t, `${START} setTimeout(() => console.log(lyre.peers().length), 9_000)`)
  let site: SimulatedProject
  const made = scenario(({ project }) => {
    site = project({ file })
  })
  const capacity = { program: 'one', count: 3 }
  await runScenario(made, planScenario(made, { seed: 1, wifi: 'n', stormMs: 1_000, capacity }))
  t.same(
    site.program('one').copies.flatMap(({ output }) => output),
    ['5', '5', '5'],
  )
})

t.test('a transport of pino is refused, and no bug of the program', async (t) => {
  const pino = JSON.stringify(createRequire(import.meta.url).resolve('pino'))
  const file = write(
    t,
    "import pino from 'pino'; pino({ transport: { target: 'lines' } })",
    {},
    {
      'node_modules/lines/index.js': '',
      'node_modules/pino/index.js': `module.exports = require(${pino})`,
    },
  )
  await t.rejects(play(file), /cannot be simulated: it uses Worker.* "mocks"/)
})
