/**
 * An operator makes twenty edits and some that do harm, and only types `lyre deploy` with the flags
 * that it asks for. After each success, the programs have what the project says, and only machines
 * with a change have restarted. LYRE_SEEDS chooses another order. On other sites, the operator
 * changes the methods of a service, and replaces SD cards.
 */

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import t, { type Test } from 'tap'
import { eventually } from '../../../support/heard.ts'
import { openSite } from '../../../support/operated-site.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { NEEDS_MOUNTS } from '../../../support/stand-ins.ts'

const LONG = { ...NEEDS_MOUNTS, timeout: 1_500_000 }
const SEEDS = chooseSeeds(1)
t.setTimeout(LONG.timeout * (SEEDS.length + 1))

const MODULUS = 2_147_483_647

const EDITS = {
  code: ({ pump }, step) => Object.assign(pump, { code: step }),
  'code of the other program': ({ fan }, step) => Object.assign(fan, { code: step }),
  'code and argument': ({ pump }, step) => Object.assign(pump, { code: step, argument: `${step}` }),
  variable: ({ pump }, step) => Object.assign(pump, { LIMIT: pump.LIMIT ? undefined : `${step}` }),
  'value of the secret': (site, step) => Object.assign(site, { PIN: `pin-${step}` }),
  'need of the secret': ({ fan }) => Object.assign(fan, { hasSecret: !fan.hasSecret }),
  name: ({ pump }, step) => Object.assign(pump, { name: `pump${step}` }),
  file: ({ fan }, step) => Object.assign(fan, { file: `fan${step}.mjs` }),
  machine: ({ fan }) => Object.assign(fan, { on: fan.on[0] === 'a' ? ['b'] : ['a'] }),
  copies: ({ fan }) => Object.assign(fan, { on: fan.on.length === 1 ? ['a', 'b'] : ['b'] }),
}

/** Each begins with machines that run the project, and leaves a project that works. */
const HARMS = {
  async 'an edit that changes nothing'(t, site) {
    const before = site.snapshot()
    t.match(await site.deploy('deploy'), { code: 0, text: /nothing to do/ })
    await site.check(t, before)
  },

  async 'a late crash'(t, { top, wanted, running, deploy }, step) {
    Object.assign(wanted.pump, { harm: 'crash', code: step })
    const hasIt = (machine) => running(machine)[wanted.pump.name]?.code === step
    const deploying = deploy()
    await eventually('the first machine', () => hasIt('a') || hasIt('b'), 120_000)
    const [first, other] = hasIt('a') ? ['a', 'b'] : ['b', 'a']
    await eventually('the other machine', () => hasIt(other), 120_000)

    fs.writeFileSync(`${top}/${first}/run/late`, '')
    t.match(await deploying, { code: 1, errors: /--back/ })
    t.notOk(hasIt(first), 'the program has crashed')
    fs.rmSync(`${top}/${first}/run/late`)
    Object.assign(wanted.pump, { harm: undefined, code: -step })
  },

  async 'a new problem'(t, { wanted, running, deploy }, step) {
    Object.assign(wanted.pump, { harm: 'problem', code: step })
    t.match(await deploy(), { code: 1, errors: /--back/ })
    t.ok(running('a')[wanted.pump.name].isJammed, 'the machines keep the version')
    Object.assign(wanted.pump, { harm: undefined, code: -step })
  },

  async 'a removed right'(t, site) {
    const before = site.snapshot()
    site.wanted.pump.calls = ['door.state']
    for (const _ of [1, 2]) t.match(await site.deploy(), { code: 0, errors: /door\.open.*--prune/ })
    await site.check(t, before)
  },

  async 'a stale lock file'(t, site) {
    const before = site.snapshot()
    site.wanted.locked = '1.0.1'
    t.match(await site.deploy('deploy --apply'), { code: 2, errors: /dates/ })
    site.wanted.locked = '1.0.0'
    await site.check(t, before)
  },

  async 'a colleague with another .env'(t, site) {
    const { top, wanted } = site
    const before = site.snapshot()
    const { PIN } = wanted
    const records = `${top}/.config/lyre/secrets`
    fs.renameSync(records, `${top}/own-records`)
    wanted.PIN = 'another'
    for (const line of ['deploy', 'deploy --apply', 'deploy'])
      t.match(await site.deploy(line), { code: 0, errors: /secret PIN/ })

    fs.rmSync(records, { recursive: true, force: true })
    fs.renameSync(`${top}/own-records`, records)
    wanted.PIN = PIN
    site.save()
    await site.check(t, before)
  },
}

async function operate(t: Test, seed: number) {
  const site = await openSite(t)
  const { wanted, lyre, on, deploy } = site
  site.save()
  t.has(await lyre('install --yes'), { code: 0 })

  const steps = [...Object.keys(EDITS), ...Object.keys(EDITS), ...Object.keys(HARMS)]
  let before = site.snapshot()
  for (let step = 1, random = seed % MODULUS; steps.length > 0; step++) {
    random = (random * 48_271) % MODULUS
    const [what] = steps.splice(random % steps.length, 1)
    const isOff = step % 5 === 3 && what in EDITS

    await t.test(`step ${step}: ${what}${isOff ? ', while b is off' : ''}`, LONG, async (t) => {
      if (what in EDITS) EDITS[what](wanted, step)
      else {
        if (before === undefined) t.has(await deploy(), { code: 0 })
        await HARMS[what](t, site, step)
        before = undefined
      }

      if (isOff) await site.turn('b', 'stop')
      const result = await deploy()
      t.equal(result.code, isOff ? 1 : 0, 'the exit code', result)
      if (isOff) await site.turn('b', 'start')
      else await site.check(t, before)
      before = isOff ? undefined : site.snapshot()
    })
  }

  t.has(await lyre('deploy --name colleague'), { code: 0 })
  t.same(site.snapshot(), before, 'another sender is no reason for a restart')

  await on('a', 'echo // >> /opt/lyre/app/pump.mjs')
  t.match(await lyre('deploy'), { code: 1, errors: /changed by hand/ })
  await on('a', 'rm /opt/lyre/app/pump.mjs')
  t.has(await lyre('deploy'), { code: 0 })
  await site.check(t)

  EDITS.file(wanted, 99)
  await deploy()
  t.match(await lyre('deploy --back'), {
    code: 2,
    errors: /fan99.mjs, which the previous version lacks/,
  })
}

for (const seed of SEEDS) {
  t.test(`after each success, the machines run the project (LYRE_SEEDS=${seed})`, LONG, (t) =>
    operate(t, seed),
  )
}

/** A site that is installed after these changes to its programs. */
async function installSite(t: Test, pump = {}, fan = {}) {
  const site = await openSite(t)
  Object.assign(site.wanted.pump, pump)
  Object.assign(site.wanted.fan, fan)
  site.save()
  t.has(await site.lyre('install --yes'), { code: 0 })
  return site
}

t.test('a method comes and goes with its caller, but not without', LONG, async (t) => {
  // By name, the caller would go first.
  const site = await installSite(t, { on: ['a'], uses: [] }, { on: ['b'], methods: ['water'] })
  const { pump, fan } = site.wanted
  const deploy = (methods, uses) => {
    Object.assign(fan, { methods })
    Object.assign(pump, { uses })
    return site.deploy('deploy --probation 6s')
  }

  for (const methods of [['water', 'flush'], ['water']]) {
    t.has(await deploy(methods, methods), { code: 0 })
    await site.check(t)
  }
  t.match(await deploy(['flush'], ['water']), { code: 1, errors: /water.*--back/ })
  t.match(await site.deploy(), { code: 0, errors: /water.*\n.*status still fails.*\n$/ })
})

t.test('a copied card starts blank, and a restored card keeps its state', LONG, async (t) => {
  const site = await installSite(t)
  const { top, lyre, wanted } = site
  const startCounts = () => site.snapshot().map(({ startCount }) => startCount)
  const takeImage = (machine) => execFileSync('cp', ['-a', machine, `${machine}.img`], { cwd: top })
  const replace = async (flags = '') => {
    const result = await lyre(`install b --replace${flags}`)
    t.equal(result.code, 0, 'the exit code', result)
    t.notMatch(result.errors, /the rest/)
    return result
  }
  takeImage('a')
  EDITS.code(wanted, 1)
  t.has(await site.deploy(), { code: 0 })

  await site.swapCard('a.img')
  const [folder] = /\/opt\S+aside/.exec((await replace()).text)
  t.equal(fs.readFileSync(`${top}/b${folder}/a-1/var/lib/app/fan/born`, 'utf8'), 'fan')
  t.same(startCounts(), [2, 1], 'the original runs on, and the copy has new state')
  await site.check(t)

  takeImage('b')
  await site.swapCard('b.img')
  await replace()
  t.same(startCounts(), [2, 3], 'a backup keeps its state')

  await site.turn('a', 'stop')
  await site.swapCard('a.img')
  fs.rmSync(`${top}/project/.env`)
  t.match(await lyre('install b --replace'), { code: 2, errors: /a itself.*--yes/s })
  t.notOk(fs.existsSync(`${top}/b${folder}`), 'nothing is put aside without an answer')
  await replace(' --yes')
  await site.turn('a', 'start')
  await eventually('a is back', async () => (await lyre('status')).code === 0, 120_000)
  await site.check(t)
})

t.test('a blank card fails with a stale secret, or with unfinished code', LONG, async (t) => {
  const site = await installSite(t, { on: ['b'], harm: 'login' })
  const { wanted } = site
  const repeat = () => {
    site.save()
    return site.lyre('install b --replace --replace-secret PIN --wait 10s')
  }
  const replace = () => site.swapCard().then(repeat)

  wanted.PIN = 'stale'
  t.match(await replace(), { code: 1, errors: /the PIN is refused/ })
  t.match(await repeat(), { code: 1, errors: /the PIN is refused/ })
  wanted.PIN = 'right'
  EDITS.code(wanted, 1)
  t.match(await replace(), { code: 1, errors: /about to get other code.*b runs other code/s })
  t.match(await repeat(), { code: 1, errors: /b runs other code/ })
  EDITS.code(wanted, 0)
  t.match(await repeat(), { code: 0, text: /watching the programs of b/ })
  await site.check(t)
  t.notMatch((await repeat()).text, /watching/, 'a card that has passed is no longer new')
})

t.test('a card is new until a deploy passes, and its old crashes do not count', LONG, async (t) => {
  const site = await installSite(t, { on: ['b'], harm: 'crash' })
  const replace = () => site.lyre('install b --replace --replace-secret PIN --wait 10s')
  const crashes = `${site.top}/b/opt/lyre/.install/app/crashes.json`
  await site.swapCard()
  EDITS.code(site.wanted, 1)
  site.save()
  t.has(await replace(), { code: 1 })

  await site.on('b', 'touch /run/late')
  await eventually('the crash is counted', () => fs.existsSync(crashes), 60_000)
  await site.on('b', 'rm /run/late')
  const { code, errors } = await replace()
  t.equal(code, 1)
  t.match(errors, /not ok\n.*b runs other code/)
  t.notMatch(errors.split('not ok')[1], /crashed/)

  t.has(await site.deploy(), { code: 0 })
  const last = await replace()
  t.equal(last.code, 0)
  t.notMatch(last.text, /watching/)
})
