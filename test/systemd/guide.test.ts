/**
 * Follows docs/guide/raspberry-pi.md on two machines with real systemd, ssh and sudo, and cuts their power during each command.
 * A boot takes a minute, so each test goes on where the one before has ended.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ROOT, write } from '../package/project.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { judgeCuts } from './cuts.ts'
import { STEP_MS } from './emulator.ts'
import { createLan } from './lan.ts'
import { Laptop, type Typed } from './laptop.ts'
import { Pi } from './pi.ts'

const GUIDE = readFileSync(join(ROOT, 'docs/guide/raspberry-pi.md'), 'utf8')
const PROGRAM = fromGuide(/^\/\/ app\/main\.mjs\n[\s\S]*?(?=^```)/m)
const SECURE = fromGuide(/^npx lyre secure.*/m)
// The guide says to name all Pis.
const INSTALL = fromGuide(/^npx lyre install .*/m).replace('pi-1.local', 'pi-1.local pi-2.local')
const DEPLOY = fromGuide(/^npx lyre deploy app .*/m).replace('pi-1', 'pi-1,pi-2')
const BACK = fromGuide(/^npx lyre deploy --back.*/m)
const VALUES = fromGuide(/npx lyre values/)
const STATUS = fromGuide(/(?<=On the Pi, `)lyre status/)

const lan = createLan(t, newFolder(t))
const laptop = new Laptop(lan)
const pis = [new Pi(lan, 1), new Pi(lan, 2)]
const [pi1, pi2] = pis

function fromGuide(pattern: RegExp): string {
  const [found] = pattern.exec(GUIDE) ?? []
  if (found === undefined) throw new Error(`the guide has nothing like ${pattern}`)
  return found
}

/** The program of the guide, which also publishes the name of its version. */
function writeVersion(name: string, more = ''): void {
  write(laptop.project, { 'app/main.mjs': `${PROGRAM}lyre.set('version', '${name}')\n${more}` })
}

async function endsWith(t: Test, typed: Typed, wanted: number): Promise<string> {
  const { code, output } = await typed.ended
  t.comment(output)
  t.equal(code, wanted, `the command ends with ${wanted}`)
  return output
}

/** Waits until the command has printed this. @throws Error if it ends first. */
async function printed(typed: Typed, pattern: RegExp): Promise<RegExpExecArray> {
  await eventually(`${pattern}`, () => typed.hasEnded || pattern.test(typed.output), STEP_MS)
  const match = pattern.exec(typed.output)
  if (match === null) throw new Error(`the command has ended without ${pattern}: ${typed.output}`)
  return match
}

/** Cuts the power as soon as a condition of the shell holds on the machine, and boots it again. */
async function cutWhen(pi: Pi, typed: Typed, condition: string): Promise<void> {
  // `sleep` would start a process each time, which is slow here.
  const wait = `exec 9<> <(:); until ${condition}; do read -t 0.2 -u 9 || true; done`
  const { code } = await Promise.race([pi.run(wait), typed.ended])
  if (typed.hasEnded) throw new Error(`the command has ended before the cut: ${typed.output}`)
  if (code !== 0) throw new Error(`${pi.name} could not wait for ${condition}`)
  await pi.cutPower()
  await pi.boot()
}

/** Cuts the power of the first machine of a deploy, right after it has switched to a version. */
async function cutTrial(typed: Typed, version: string): Promise<void> {
  const [, name] = await printed(typed, /(pi-\d) is trying/)
  const pi = name === pi1.name ? pi1 : pi2
  await cutWhen(pi, typed, `[[ $(</opt/lyre/app/main.mjs) = *"'${version}'"* ]]`)
}

async function bothRun(t: Test, version: string): Promise<void> {
  let output = ''
  const shows = ({ name }: Pi) => new RegExp(`${name}/app +version +"?${version}`).test(output)
  const look = async () => {
    ;({ output } = await laptop.type(VALUES).ended)
    return pis.every(shows)
  }
  // The assertion shows more than the error would.
  await eventually('both run', look, STEP_MS / 3).catch(() => {})
  t.ok(pis.every(shows), `both machines run the version ${version}`, { output })
}

t.test('two fresh machines boot, with their clocks in the past', async (t) => {
  await Promise.all(pis.map((pi) => pi.startFresh()))
  for (const pi of pis) {
    const { stdout } = await pi.run('date +%s')
    t.ok(Number.parseInt(stdout, 10) < Date.now() / 1_000 - 3_600, pi.name)
  }
  const { stdout } = await pi2.run('command -v node || sudo -n true || echo neither', 'owner')
  t.equal(stdout, 'neither\n', 'pi-2 has no node on its path, and its sudo needs a password')
})

t.test('install fails for a machine that loses its power, and sets up the other', async (t) => {
  writeVersion('first')
  await endsWith(t, laptop.type(SECURE), 0)
  const typed = laptop.type(INSTALL)
  const [disks] = await Promise.all([
    pi2.freezeDuring(typed),
    cutWhen(pi1, typed, '[ -e /opt/lyre/app ]'),
  ])
  const output = await endsWith(t, typed, 1)
  t.match(output, /pi-1\.local: .*Run the same command again/)
  t.match(output, /pi-2\.local: ok/)
  await t.test('no cut of a first installation needs a repair', (t) => judgeCuts(t, laptop, disks))
})

t.test('the same command finishes the one, and installs over the other', async (t) => {
  writeVersion('second')
  const typed = laptop.type(INSTALL)
  const disks = await pi2.freezeDuring(typed)
  await pi2.cutPower()
  await endsWith(t, typed, 0)
  await Promise.all([
    pi2.boot(),
    t.test('no cut of a later installation needs a repair', (t) => judgeCuts(t, laptop, disks)),
  ])
  await bothRun(t, 'second')
})

t.test('the user can run lyre status on each machine', async (t) => {
  for (const { name } of pis) {
    const output = await endsWith(t, laptop.type(`ssh ${name}.local ${STATUS}`), 0)
    t.match(output, `${name}/app`)
  }
})

t.test('a broken version is rolled back, although the power fails during its trial', async (t) => {
  writeVersion('broken', "throw new Error('the pump is on fire')\n")
  const typed = laptop.type(DEPLOY)
  await cutTrial(typed, 'broken')
  t.match(await endsWith(t, typed, 1), 'Error: the pump is on fire')
  await bothRun(t, 'second')
})

t.test('a deploy succeeds, although the power fails during its trial', async (t) => {
  // The program would crash if it could not write its data.
  const writes = "await (await import('node:fs/promises')).appendFile('starts.txt', 'third')\n"
  writeVersion('third', writes)
  const typed = laptop.type(DEPLOY.replace(' --group', ' --data starts.txt --group'))
  await cutTrial(typed, 'third')
  await endsWith(t, typed, 0)
  await bothRun(t, 'third')
})

t.test('--back returns to the version before, although the power fails', async (t) => {
  const typed = laptop.type(BACK)
  await cutTrial(typed, 'second')
  await endsWith(t, typed, 0)
  await bothRun(t, 'second')
  await endsWith(t, laptop.type('npx lyre status'), 0)
})
