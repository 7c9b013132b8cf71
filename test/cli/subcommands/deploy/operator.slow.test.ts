/**
 * An operator makes twenty edits, and only types `lyre deploy` with the flags that it asks for.
 * After each success, the programs have what the project says. LYRE_SEEDS chooses other edits.
 */

import * as fs from 'node:fs'
import t, { type Test } from 'tap'
import { chooseSeeds } from '../../../support/seeds.ts'
import { begin, NEEDS_MOUNTS, write } from '../../../support/stand-ins.ts'

const LONG = { ...NEEDS_MOUNTS, timeout: 1_500_000 }
const SEEDS = chooseSeeds(1)
t.setTimeout(LONG.timeout * SEEDS.length)

const MODULUS = 2_147_483_647

/** A program prints what it has got, and the name with which it has created its state. */
const sourceOf = (code) => `import fs from 'node:fs'
const { LIMIT, PIN, LYRE_STATE, LYRE_DEFAULT_NAME } = process.env
const path = LYRE_STATE + '/born'
if (!fs.existsSync(path)) fs.writeFileSync(path, LYRE_DEFAULT_NAME.split('/')[1])
const born = fs.readFileSync(path, 'utf8')
console.log(JSON.stringify({ code: ${code}, argument: process.argv[2], LIMIT, PIN, born }))
setInterval(() => {}, 1e6)
`

/** The program `pump` runs on both machines, and `fan` on those in its list. */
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

function writeProject(folder, { PIN, pump, fan }) {
  const programs = {}
  const machines = { a: { ssh: 'a', programs: [] }, b: { ssh: 'b', programs: [] } }
  fs.rmSync(`${folder}/app`, { recursive: true })
  for (const { name, file, code, argument, LIMIT, hasSecret, on } of [pump, fan]) {
    write(`${folder}/app/${file}`, sourceOf(code))
    programs[name] = {
      run: `${file} ${argument}`,
      env: { LIMIT },
      secrets: hasSecret ? ['PIN'] : [],
    }
    for (const machine of on) machines[machine].programs.push(name)
  }

  const usual = { name: 'app', app: 'app', probation: '1s', env: { LYRE_INTERFACE: '127.0.0.1' } }
  write(`${folder}/lyre.jsonc`, JSON.stringify({ ...usual, programs, machines }))
  write(`${folder}/.env`, `PIN=${PIN}\n`)
}

function compare(t: Test, top, machine, { PIN, pump, fan }) {
  const wanted = [pump, fan]
    .filter(({ on }) => on.includes(machine))
    .map(({ name, code, argument, LIMIT, hasSecret, born }) => [
      name,
      { code, argument, ...(LIMIT && { LIMIT }), ...(hasSecret && { PIN }), born },
    ])

  const read = (path) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '')
  const ofUnit = (name, ending) => read(`${top}/${machine}/run/app@${name}.service.${ending}`)
  const running = fs
    .readdirSync(`${top}/${machine}/run`)
    .flatMap((file) => /^app@(.*)\.service\.pid$/.exec(file)?.[1] ?? [])
    .filter((name) => /\) [^Z]/.test(read(`/proc/${ofUnit(name, 'pid')}/stat`)))
  const got = running.map((name) => [name, JSON.parse(ofUnit(name, 'log'))])
  t.strictSame(Object.fromEntries(got), Object.fromEntries(wanted), `${machine} runs the project`)
}

async function operate(t: Test, seed: number) {
  const { top, project, env, addMachine, lyre, on } = await begin(t)
  delete env.LYRE_INSTALL_ENV
  const program = (name, more) => ({
    name,
    born: name,
    file: `${name}.mjs`,
    code: 0,
    argument: '0',
    ...more,
  })
  const site = {
    PIN: 'pin-0',
    pump: program('pump', { on: ['a', 'b'], hasSecret: true }),
    fan: program('fan', { on: ['a'] }),
  }
  for (const name of ['a', 'b']) addMachine(name, name)
  write(`${project}/package.json`, '{ "name": "house" }')
  writeProject(project, site)
  t.has(await lyre('install --yes'), { code: 0 })

  const deploy = async (line = 'deploy --apply --yes') => {
    const result = await lyre(line)
    const flag = /^lyre: nothing has changed.*? add (--[\w-]+ [\w=]+)/m.exec(result.errors)?.[1]
    return flag && !line.includes(flag) ? await deploy(`${line} ${flag}`) : result
  }
  const switchB = (action) => on('b', `cd /etc/systemd/system; systemctl ${action} *.service`)

  const edits = [...Object.entries(EDITS), ...Object.entries(EDITS)]
  for (let step = 1, random = seed % MODULUS; edits.length > 0; step++) {
    random = (random * 48_271) % MODULUS
    const [[what, edit]] = edits.splice(random % edits.length, 1)
    const isOff = step % 5 === 3
    edit(site, step)
    writeProject(project, site)

    if (isOff) await switchB('stop')
    const result = await deploy()
    t.equal(result.code, isOff ? 1 : 0, `edit ${step}: ${what}`, result)
    if (isOff) await switchB('start')
    else for (const machine of ['a', 'b']) compare(t, top, machine, site)
  }
  t.has(await lyre('status'), { code: 0 })

  const pidOfPump = () => fs.readFileSync(`${top}/a/run/app@${site.pump.name}.service.pid`, 'utf8')
  const pid = pidOfPump()
  t.has(await lyre('deploy --name colleague'), { code: 0 })
  t.equal(pidOfPump(), pid, 'another sender is no reason for a restart')

  await on('a', 'echo // >> /opt/lyre/app/pump.mjs')
  t.match(await lyre('deploy'), { code: 1, errors: /changed by hand/ })
  await on('a', 'rm /opt/lyre/app/pump.mjs')
  t.has(await lyre('deploy'), { code: 0 })

  EDITS.file(site, 21)
  writeProject(project, site)
  await deploy()
  t.match(await lyre('deploy --back'), {
    code: 2,
    errors: /fan21.mjs, which the previous version lacks/,
  })
}

for (const seed of SEEDS) {
  t.test(`after each success, the machines run the project (LYRE_SEEDS=${seed})`, LONG, (t) =>
    operate(t, seed),
  )
}
