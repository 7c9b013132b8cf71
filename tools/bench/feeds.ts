/**
 * Measures feeds beside brokers on loopback: `npm run bench -- feeds`. The systems take turns, each
 * trial has new processes and a new folder, and the figures are medians of the rounds.
 */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command } from 'commander'
import { freePort, untilListening } from './brokers.ts'
import type { FeedTask } from './feeds-node.ts'
import { findSystems, type System } from './feeds-systems.ts'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { programPath } from './paths.ts'
import { type Program, withPrograms } from './program.ts'

/** Starts a process of the system under trial. */
type Start = (role: FeedTask['role'], inFlight?: number) => Program

const MIB = 2 ** 20
const MANY = 256
/** A broker that syncs each entry needs minutes to accept a day of them. */
const FILL_MS = 600_000

const { rounds, ms, waiting } = new Command('npm run bench -- feeds')
  .description('Entries have 100 bytes. TMPDIR chooses the disk; in a tmpfs, a sync costs nothing.')
  .option('--rounds <n>', 'how often each system is measured', parseCount, 3)
  .option('--ms <n>', 'how long each rate is measured', parseCount, 2_000)
  .option('--waiting <n>', 'how many entries wait for a reader', parseCount, 86_400)
  .parse()
  .opts<{ rounds: number; ms: number; waiting: number }>()
const root = mkdtempSync(join(tmpdir(), 'lyre-'))
process.once('exit', () => rmSync(root, { recursive: true, force: true }))

async function trial<Result>(
  { name, client, broker }: System,
  measure: (start: Start) => Promise<Result>,
): Promise<Result> {
  const place = { port: await freePort(), folder: mkdtempSync(join(root, 'trial-')) }
  const result = await withPrograms(async (start) => {
    if (broker !== undefined) {
      // A broker never tells anything, so this only rejects, with its errors, when it ends.
      await Promise.race([start(name, broker(place)).told('nothing'), untilListening(place.port)])
    }
    return measure((role, inFlight = MANY) => {
      const task: FeedTask = { ...place, client, role, inFlight, ms, count: waiting }
      const command = [process.execPath, programPath('feeds-node'), JSON.stringify(task)]
      return start(`${role} of ${name}`, command)
    })
  })
  rmSync(place.folder, { recursive: true })
  return result
}

async function rateOf(program: Program): Promise<number> {
  return (await program.told('rate', FILL_MS)).perSecond as number
}

async function mebibytesOf(program: Program): Promise<number> {
  program.tell('memory')
  return ((await program.told('memory')).rssBytes as number) / MIB
}

/** A reader comes back and gets what has waited. */
async function catchUp({ broker }: System, start: Start): Promise<Figures> {
  const filler = start('fill')
  await filler.told('ready', FILL_MS)
  await filler.end()
  // The new process has none of the entries in its memory.
  const holder = broker === undefined ? start('hold') : undefined
  await holder?.told('ready')
  const reader = start('drain')
  const figures = { 'waiting, s': waiting / (await rateOf(reader)) }
  if (holder === undefined) return figures
  const [writerMib, readerMib] = await Promise.all([mebibytesOf(holder), mebibytesOf(reader)])
  return { ...figures, 'writer, MiB': writerMib, 'reader, MiB': readerMib }
}

async function measureOnce(system: System): Promise<Figures> {
  const figures: Figures = {}
  for (const role of ['safe', 'read'] as const) {
    for (const inFlight of [1, MANY]) {
      figures[`${role}, ${inFlight}`] = await trial(system, (start) =>
        rateOf(start(role, inFlight)),
      )
    }
  }
  return { ...figures, ...(await trial(system, (start) => catchUp(system, start))) }
}

const results = new Map<System, Figures[]>()
for (const system of findSystems()) {
  if (typeof system === 'string') console.log(`left out: ${system}`)
  else results.set(system, [])
}
for (let round = 0; round < rounds; round++) {
  for (const [system, all] of results) all.push(await measureOnce(system))
}
const rows = [...results].map(([system, all]) => ({ ...system, figures: mediansOf(all) }))
console.log(`Entries a second with 1 and ${MANY} in flight, until they are accepted (safe) and until a reader has them (read).
The time in which a reader gets ${waiting} waiting entries, and how much the resident memory grows at most.`)
console.table(
  Object.fromEntries(
    rows.map(({ name, isSynced, figures }) => [name, { syncs: isSynced, ...rounded(figures) }]),
  ),
)
const [own, ...others] = rows
for (const { name, figures } of others) {
  const ratios = Object.entries(figures)
    .filter(([head]) => /^(safe|read),/.test(head))
    .map(([head, rate]) => `${head}: ${((own?.figures[head] as number) / rate).toFixed(2)}`)
  console.log(`Lyre's rate over that of ${name}: ${ratios.join('; ')}`)
}
