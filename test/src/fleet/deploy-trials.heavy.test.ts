/** How the installed updater judges a new version. */

import t from 'tap'
import { Services } from '../../../src/fleet/systemd/service-monitor.ts'
import { DeployTrials } from '../../../src/fleet/updater/deploy-trials.ts'
import { type Behaviour, createPi } from '../../support/installed-programs.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const HEALTHY = { nodeAt: 1 }
const NO_NODE = /^app.service has no node.*--without-node/
const TRIAL = { isReturn: false, attempt: 1 }

/**
 * Tries a version in a new updater, with 10 s of probation.
 * @returns `passed`, or why not.
 */
async function deploy(pi, version: Behaviour, facts = {}): Promise<string> {
  const trials = new DeployTrials(pi.installed, pi.pause)
  const trial = { ...TRIAL, ...facts } as never
  await pi.pause(((pi.version.nodeAt ?? 0) + 10) * 1_000)
  pi.version = version
  try {
    await trials.trial(trial)
    await pi.pause(10_000)
    await trials.check(trial)
    return 'passed'
  } catch (error) {
    return error.message
  }
}

t.test('a program that kept a node fails without one', NEEDS_PROC, async (t) => {
  t.match(await deploy(createPi(t, HEALTHY), {}), NO_NODE, 'it waits forever')
  t.match(await deploy(createPi(t, HEALTHY), { busyUntil: 999 }), NO_NODE, 'it spins')
  t.match(await deploy(createPi(t, HEALTHY), { nodeAt: 1, childEndsAt: 8 }), NO_NODE, 'it loses it')
})

t.test('a trial that is repeated after a power cut still needs it', NEEDS_PROC, async (t) => {
  const pi = createPi(t, HEALTHY)
  await deploy(pi, {})
  pi.start()
  t.match(await deploy(pi, {}, { attempt: 2 }), NO_NODE)
})

t.test('a slow start passes if it works, or was slow before', NEEDS_PROC, async (t) => {
  t.equal(await deploy(createPi(t, HEALTHY), { busyUntil: 100, nodeAt: 100 }), 'passed')
  t.equal(await deploy(createPi(t, { nodeAt: 60 }), { nodeAt: 140 }), 'passed')
})

t.test('a program whose node runs has loaded, however busy it is', NEEDS_PROC, async (t) => {
  const pi = createPi(t, HEALTHY)
  t.equal(await deploy(pi, { nodeAt: 1, busyUntil: 999 }), 'passed')
  t.ok(pi.seconds < 30)
})

t.test('a long computation passes, and a blocked event loop fails', NEEDS_PROC, async (t) => {
  const pi = createPi(t, HEALTHY)
  t.equal(await deploy(pi, { nodeAt: 1, blocked: [10, 40] }), 'passed')
  t.match(await deploy(pi, { nodeAt: 1, blocked: [10, 999] }), 'app.service is blocked')
  t.equal(await deploy(pi, HEALTHY, { isReturn: true }), 'passed')
  t.same(pi.commands, ['restart', 'restart', 'kill', 'restart'], 'it would ignore SIGTERM')
})

t.test('the flag, --back and an earlier Lyre end the need of a node', NEEDS_PROC, async (t) => {
  for (const [file, text, facts] of [
    ['.lyre-facts.json', '{"withoutNode":true}', {}],
    ['main.js', '', { isBack: true }],
    ['node_modules/lyre/index.js', '"lyre-visitor"', {}],
  ] as const) {
    const pi = createPi(t, HEALTHY)
    pi.put(`/opt/lyre/app/${file}`, text)
    t.equal(await deploy(pi, {}, facts), 'passed')
    pi.put(`/opt/lyre/app/${file}`, '')
    t.equal(await deploy(pi, {}), 'passed', 'also for the next version')
  }
})

t.test('a program without a lasting node only has to keep running', NEEDS_PROC, async (t) => {
  t.equal(await deploy(createPi(t, { nodeAt: 1, childEndsAt: 3 }), {}), 'passed')
  for (const version of [{ crashesAt: 0 }, { crashesAt: 9 }, { busyUntil: 50, crashesAt: 50 }]) {
    t.equal(await deploy(createPi(t, {}), version), 'app.service does not keep running')
  }
})

t.test('a restart fails a check, unless it came before the deploy', NEEDS_PROC, async (t) => {
  const pi = createPi(t, {})
  const trials = new DeployTrials(pi.installed, pi.pause)
  await trials.trial(TRIAL as never)
  pi.start()
  await t.rejects(trials.check(TRIAL as never), /does not keep running/)
  trials.end(true)
  await t.resolves(trials.check(TRIAL as never))
})

t.test('a version fails above the limit of memory', NEEDS_PROC, async (t) => {
  t.match(await deploy(createPi(t, {}, { memoryBytesMax: 2 ** 26 }), { leak: 9 }), '--memory-max')
})

t.test('a failure has the last lines, without the values of variables', NEEDS_PROC, async (t) => {
  const pi = createPi(t, {}, { variables: [['LIMITS', 'sesame']] })
  const output = 'SyntaxError: "sesame" is not JSON\n    at /app/a.js:1:6\n'
  t.match(await deploy(pi, { crashesAt: 1, output }), '"$LIMITS" is not JSON | at /app/a.js:1')
})

t.test('a failure hides the values of the .env too', NEEDS_PROC, async (t) => {
  const pi = createPi(t, {})
  pi.put('/opt/lyre/app/.env', 'TOKEN="open sesame"\r\n')
  t.match(await deploy(pi, { crashesAt: 1, output: 'open sesame is wrong\n' }), '$TOKEN is wrong')
})

t.test('an install needs the node too, but its undo only a former one', NEEDS_PROC, async (t) => {
  const install = async (isExempt: boolean, kept?: Map<string, number>): Promise<void> => {
    const pi = createPi(t, { nodeAt: 0 })
    const options = { ...pi.installed, units: ['app.service'], isExempt, pause: pi.pause }
    const services = new Services(pi.installed.machine, options)
    pi.version = {}
    await services.restart(kept)
    await services.settle()
  }
  await t.rejects(install(false), NO_NODE)
  await t.resolves(install(true))
  await t.resolves(install(false, new Map()))
})

t.test(
  'a program behind a pipe has to send a command if it did so before',
  NEEDS_PROC,
  async (t) => {
    const talking = { nodeAt: 1, commandAt: 2 }
    const silent = { nodeAt: 1, commandAt: 999 }
    const pi = createPi(t, talking)
    t.equal(await deploy(pi, talking), 'passed')
    t.match(await deploy(pi, silent), /has sent no command.*--without-node/)
    t.equal(await deploy(pi, silent), 'passed', 'one that only listens may go on listening')
  },
)

t.test(
  'a program that is down fails the same files, unless a project judges it',
  NEEDS_PROC,
  async (t) => {
    const pi = createPi(t, { crashesAt: 0 })
    const check = () => new DeployTrials(pi.installed, pi.pause).check(TRIAL as never)
    await t.rejects(check(), /does not keep running/)
    pi.put('/opt/lyre/app/.lyre-facts.json', '{ "origin": { "sender": "ada" } }')
    await t.resolves(check())
  },
)
