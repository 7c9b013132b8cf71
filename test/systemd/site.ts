/**
 * A laptop with the project of `lyre init`, two machines with real systemd, ssh and sudo, and the
 * commands of the guide for Raspberry Pis. A boot takes a minute, so each test of a file goes on
 * where the one before has ended.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ROOT, write } from '../package/project.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { STEP_MS } from './emulator.ts'
import { createLan } from './lan.ts'
import { Laptop, type Typed } from './laptop.ts'
import { Pi } from './pi.ts'

const GUIDE = ['first-project', 'raspberry-pi']
  .map((name) => readFileSync(join(ROOT, `docs/guide/${name}.md`), 'utf8'))
  .join('\n')
  .replace(/.*^## Put it on Raspberry Pis$/ms, '')
export const SECURE = fromGuide(/npx lyre secure(?=`)/)
export const INSTALL = fromGuide(/^npx lyre install.*/m)
export const DEPLOY = fromGuide(/^npx lyre deploy.*/m)
export const STATUS = fromGuide(/^npx lyre status.*/m)
const VALUES = fromGuide(/^npx lyre values.*/m)

const lan = createLan(t, newFolder(t))
export const laptop = new Laptop(lan)
export const pi1 = new Pi(lan, 1)
export const pi2 = new Pi(lan, 2)
export const pis = [pi1, pi2]

const programs = ['src/sensor.ts', 'src/heater.ts'].map((path) => [path, laptop.read(path)])
editProject('"set": [', '"set": ["version", ')

// Emulated machines are slow with each file, and the programs load none of these.
const UNUSED = ['src', 'v3', '**/*ts', '**/*.cjs'].map((path) => `node_modules/zod/${path}`)
editProject('"build":', `"exclude": ${JSON.stringify(UNUSED)}, "build":`)

export function editProject(from: string, to: string): void {
  write(laptop.project, { 'lyre.jsonc': laptop.read('lyre.jsonc').replaceAll(from, to) })
}

/** Lets both programs also publish the name of their version. */
export function writeVersion(name: string, more = ''): void {
  for (const [path, text] of programs) {
    write(laptop.project, { [path]: `${text}lyre.set('version', '${name}')\n${more}` })
  }
}

export function nodeOf(pi: Pi): string {
  return pi === pi1 ? 'pi-1/sensor' : 'pi-2/heater'
}

export function fromGuide(pattern: RegExp): string {
  const [found] = pattern.exec(GUIDE) ?? []
  if (found === undefined) throw new Error(`the guide has nothing like ${pattern}`)
  return found
}

export async function endsWith(t: Test, typed: Typed, wanted: number): Promise<string> {
  const { code, output } = await typed.ended
  t.comment(output)
  t.equal(code, wanted, `the command ends with ${wanted}`)
  return output
}

/**
 * Waits until the command has printed this.
 * @throws Error if it ends first.
 */
async function printed(typed: Typed, pattern: RegExp): Promise<RegExpExecArray> {
  await eventually(`${pattern}`, () => typed.hasEnded || pattern.test(typed.output), STEP_MS)
  const match = pattern.exec(typed.output)
  if (match === null) throw new Error(`the command has ended without ${pattern}: ${typed.output}`)
  return match
}

/** Cuts the power as soon as a condition of the shell holds on the machine, and boots it again. */
export async function cutWhen(pi: Pi, typed: Typed, condition: string): Promise<void> {
  // `sleep` would start a process each time, which is slow here.
  const wait = `exec 9<> <(:); until ${condition}; do read -t 0.2 -u 9 || true; done`
  const { code } = await Promise.race([pi.run(wait), typed.ended])
  if (typed.hasEnded) throw new Error(`the command has ended before the cut: ${typed.output}`)
  if (code !== 0) throw new Error(`${pi.name} could not wait for ${condition}`)
  await pi.cutPower()
  await pi.boot()
}

/** Cuts the power of the first machine of a deploy, right after it has switched to a version. */
export async function cutTrial(typed: Typed, version: string): Promise<void> {
  const [, name] = await printed(typed, /(pi-\d) is trying/)
  const pi = name === pi1.name ? pi1 : pi2
  await cutWhen(pi, typed, `[[ $(</opt/lyre/app/sensor.js) = *"'${version}'"* ]]`)
}

export async function allRun(t: Test, version: string, machines = pis): Promise<void> {
  let output = ''
  const shows = (pi: Pi) => new RegExp(`${nodeOf(pi)} +version +"?${version}`).test(output)
  const look = async () => {
    ;({ output } = await laptop.type(VALUES).ended)
    return machines.every(shows)
  }
  // The assertion shows more than the error would.
  await eventually('all run', look, STEP_MS / 3).catch(() => {})
  t.ok(machines.every(shows), `the machines run the version ${version}`, { output })
}
