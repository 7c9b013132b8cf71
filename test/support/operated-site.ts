/**
 * A project on two stand-ins for machines, for an operator who edits it. The checks read the
 * processes and files of the machines, and never the reports of Lyre.
 */

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import type { Test } from 'tap'
import { begin, write } from './stand-ins.ts'

const MACHINES = ['a', 'b']

/**
 * What a version does beside its work. A file stands for a timer, so that speed does not matter.
 */
const HARMS = {
  crash: "setInterval(() => fs.existsSync('/run/late') && missing(), 100)",
  problem: "lyre.report('jammed', 'it is jammed'); fs.writeFileSync(RUNTIME + '/jammed', '')",
  login: "lyre.every(1_000, () => { if (PIN === 'stale') throw new Error('the PIN is refused') })",
}

/** The lines with which a program serves the methods of a valve, or calls each once an hour. */
const valveLinesOf = ({ methods, uses = [] }) => `const valve = defineService('valve')
${methods ? `serve(lyre, valve, { ${methods.map((name) => `${name}() {}`)} })` : ''}
${uses.map((name) => `lyre.every(3_600_000, () => use(lyre, valve).${name}())`).join('\n')}
`

/** A program prints what it has got, and the name with which it has created its state. */
const sourceOf = ({ code, harm, methods, uses }) => `import fs from 'node:fs'
import { startLyre } from '/opt/lyre/.install/app/current/lyre/dist/src/index.mjs'
import { defineService, serve, use } from '/opt/lyre/.install/app/current/lyre/dist/src/libraries/services/index.mjs'
const { LIMIT, PIN, LYRE_STATE, LYRE_DEFAULT_NAME } = process.env
const RUNTIME = '/run/lyre-app@' + LYRE_DEFAULT_NAME.split('/')[1]
const path = LYRE_STATE + '/born'
if (!fs.existsSync(path)) fs.writeFileSync(path, LYRE_DEFAULT_NAME.split('/')[1])
fs.appendFileSync(LYRE_STATE + '/starts', '.')
const born = fs.readFileSync(path, 'utf8')
fs.writeFileSync(RUNTIME + '/got', JSON.stringify({ code: ${code}, argument: process.argv[2], LIMIT, PIN, born }))
const lyre = await startLyre()
${HARMS[harm] ?? ''}
${valveLinesOf({ methods, uses })}`

const read = (path) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '')

const programsOn = (machine, { pump, fan }) => [pump, fan].filter(({ on }) => on.includes(machine))

function writeProject(project, wanted): void {
  const programs = {}
  fs.rmSync(`${project}/src`, { recursive: true, force: true })
  for (const { name, file, argument, LIMIT, hasSecret, calls = [], ...more } of [
    wanted.pump,
    wanted.fan,
  ]) {
    write(`${project}/src/${file}`, sourceOf(more))
    const secrets = hasSecret ? ['PIN'] : []
    const may = { call: more.uses ? ['valve.*'] : calls, serve: more.methods && ['valve'] }
    programs[name] = { run: `${file} ${argument}`, env: { LIMIT }, secrets, may }
  }

  const entryOf = (ssh) => [ssh, { ssh, programs: programsOn(ssh, wanted).map(({ name }) => name) }]
  const machines = Object.fromEntries(MACHINES.map(entryOf))
  const build = 'rm -rf app && cp -r src app'
  const usual = {
    name: 'app',
    app: 'app',
    build,
    probation: '1s',
    env: { LYRE_INTERFACE: '127.0.0.1' },
  }
  write(`${project}/lyre.jsonc`, JSON.stringify({ ...usual, programs, machines }))
  write(`${project}/.env`, `PIN=${wanted.PIN}\n`)

  const manifest = { name: 'house', dependencies: { dates: '^1.0.0' } }
  const packages = { '': manifest, 'node_modules/dates': { version: wanted.locked } }
  write(`${project}/package.json`, JSON.stringify(manifest))
  write(`${project}/package-lock.json`, JSON.stringify({ lockfileVersion: 3, packages }))
  write(`${project}/node_modules/dates/package.json`, '{ "name": "dates", "version": "1.0.0" }')
}

/** What each program that runs has got, by its name. */
function findRunning(run) {
  const names = fs
    .readdirSync(run)
    .flatMap((file) => /^app@(.*)\.service\.pid$/.exec(file)?.[1] ?? [])
    // Another process may get the pid of a program that has ended.
    .filter((name) => read(`${run}/app@${name}.service.status`) === '')
    .filter((name) =>
      /\) [^Z]/.test(read(`/proc/${Number(read(`${run}/app@${name}.service.pid`))}/stat`)),
    )
  const gotOf = (name) => ({
    ...JSON.parse(read(`${run}/lyre-app@${name}/got`) || '{}'),
    ...(fs.existsSync(`${run}/lyre-app@${name}/jammed`) && { isJammed: true }),
  })
  return Object.fromEntries(names.map((name) => [name, gotOf(name)]))
}

/** `pump` runs on both machines, and `fan` on those in its list. The build writes new dates. */
export async function openSite(t: Test) {
  const { top, project, env, addMachine, lyre, on } = await begin(t)
  delete env.LYRE_INSTALL_ENV
  for (const name of MACHINES) addMachine(name, name)

  const program = (name, more) => ({
    name,
    born: name,
    file: `${name}.mjs`,
    code: 0,
    argument: '0',
    ...more,
  })
  const wanted = {
    PIN: 'pin-0',
    locked: '1.0.0',
    pump: program('pump', { on: MACHINES, hasSecret: true, calls: ['door.state', 'door.open'] }),
    fan: program('fan', { on: ['a'] }),
  }

  const save = () => writeProject(project, wanted)
  const running = (machine) => findRunning(`${top}/${machine}/run`)

  /** What the programs of a machine should have got. */
  function expected(machine) {
    const entries = programsOn(machine, wanted).map(
      ({ name, code, argument, LIMIT, hasSecret, born }) => [
        name,
        { code, argument, ...(LIMIT && { LIMIT }), ...(hasSecret && { PIN: wanted.PIN }), born },
      ],
    )
    return Object.fromEntries(entries)
  }

  /** For each machine, all that it gets, and how often its `pump` has started. */
  function snapshot() {
    const sources = [wanted.pump, wanted.fan].map((one) => [one.file, sourceOf(one)])
    return MACHINES.map((machine) => ({
      machine,
      inputs: JSON.stringify([sources, expected(machine)]),
      startCount: read(`${top}/${machine}/var/lib/app/pump/starts`).length,
    }))
  }

  /** Deploys, and adds each flag that the command asks for. */
  async function deploy(line = 'deploy --apply --yes') {
    save()
    const result = await lyre(line)
    const flag = /^lyre: nothing has changed.*? add (--[\w-]+ [\w=]+)/m.exec(result.errors)?.[1]
    return flag && !line.includes(flag) ? await deploy(`${line} ${flag}`) : result
  }

  /**
   * Checks what a success promises.
   * @param before a snapshot, if all machines had the project then.
   */
  async function check(t: Test, before?): Promise<void> {
    for (const [index, { machine, inputs, startCount }] of snapshot().entries()) {
      t.strictSame(running(machine), expected(machine), `${machine} runs the project`)
      if (before === undefined) continue
      const restarts = inputs === before[index].inputs ? 0 : 1
      t.equal(
        startCount - before[index].startCount,
        restarts,
        `${machine} restarts ${restarts} times`,
      )
    }
    const status = await lyre('status')
    t.equal(status.code, 0, 'status agrees', status)
  }

  /** Stops or starts all services of a machine. */
  const turn = (machine, action) =>
    on(machine, `cd /etc/systemd/system; systemctl ${action} *.service`)

  /** Gives b a blank SD card, or boots it from a copy of the card in the folder `image`. */
  async function swapCard(image?: string): Promise<void> {
    await turn('b', 'stop')
    fs.rmSync(`${top}/b`, { recursive: true })
    addMachine('b', 'b')
    if (image === undefined) return

    execFileSync('cp', ['-a', 'etc', 'opt', 'var', `${top}/b`], { cwd: `${top}/${image}` })
    write(`${top}/b/etc/hostname`, 'b')
    await turn('b', 'start')
  }

  return { top, turn, swapCard, wanted, lyre, on, save, running, snapshot, deploy, check }
}
