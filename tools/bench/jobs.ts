/**
 * Measures a queue of jobs beside a work queue of JetStream on loopback: `npm run bench -- jobs`.
 * The systems take turns, each trial has new processes and a new folder, and the figures are
 * medians of the rounds.
 */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command } from 'commander'
import { freePort, untilListening } from './brokers.ts'
import { findSystems, type System } from './feeds-systems.ts'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import type { JobTask } from './jobs-node.ts'
import { programPath } from './paths.ts'
import { type Program, withPrograms } from './program.ts'

/** A row of the table. */
interface Row extends Pick<JobTask, 'system' | 'finished'> {
  readonly name: string
  readonly broker?: System['broker']
}

const MANY = 256
const TRIAL_MS = 600_000

const { rounds, ms, finished } = new Command('npm run bench -- jobs')
  .description('Jobs and results have 100 bytes. TMPDIR chooses the disk.')
  .option('--rounds <n>', 'how often each system is measured', parseCount, 3)
  .option('--ms <n>', 'how long each rate is measured', parseCount, 2_000)
  .option('--finished <n>', 'how many finished jobs an old queue has', parseCount, 100_000)
  .parse()
  .opts<{ rounds: number; ms: number; finished: number }>()
const root = mkdtempSync(join(tmpdir(), 'lyre-'))
process.once('exit', () => rmSync(root, { recursive: true, force: true }))

function findRows(): Row[] {
  const rows: Row[] = [
    { name: 'Lyre', system: 'Lyre', finished: 0 },
    { name: 'Lyre, worker with state', system: 'Lyre, worker with state', finished: 0 },
    { name: `Lyre, ${finished} finished jobs`, system: 'Lyre', finished },
  ]
  // The system after Lyre is the broker that syncs each write.
  const [, nats] = findSystems()
  if (typeof nats !== 'object') {
    console.log(`left out: ${nats}`)
    return rows
  }
  const { name, broker } = nats
  return [
    ...rows,
    { name, system: 'JetStream', finished: 0, broker },
    {
      name: `${name}, results not kept`,
      system: 'JetStream, results not kept',
      finished: 0,
      broker,
    },
  ]
}

async function trial({ name, system, finished, broker }: Row): Promise<Figures> {
  const place = { port: await freePort(), folder: mkdtempSync(join(root, 'trial-')) }
  const figures = await withPrograms(async (start) => {
    if (broker !== undefined) {
      // A broker never tells anything, so this only rejects, with its errors, when it ends.
      await Promise.race([start(name, broker(place)).told('nothing'), untilListening(place.port)])
    }
    const run = (role: JobTask['role']): Program => {
      const task: JobTask = { ...place, system, role, inFlight: MANY, ms, finished }
      const command = [process.execPath, programPath('jobs-node'), JSON.stringify(task)]
      return start(`${role} of ${name}`, command)
    }
    await run('host').told('ready')
    await run('worker').told('ready')
    const client = run('client')
    const many = (await client.told('many', TRIAL_MS)).perSecond as number
    const one = (await client.told('one')).perSecond as number
    return { 'one at a time': one, [`${MANY} at once`]: many }
  })
  rmSync(place.folder, { recursive: true })
  return figures
}

const results = new Map(findRows().map((row): [Row, Figures[]] => [row, []]))
for (let round = 0; round < rounds; round++) {
  for (const [row, all] of results) all.push(await trial(row))
}
const medians = [...results].map(([{ name }, all]) => [name, mediansOf(all)] as const)
console.log('Jobs a second, from adding one until its client has the result.')
console.table(Object.fromEntries(medians.map(([name, figures]) => [name, rounded(figures)])))
const [own, ...others] = medians
for (const [name, figures] of others) {
  const ratios = Object.entries(figures).map(
    ([head, rate]) => `${head}: ${((own?.[1][head] as number) / rate).toFixed(2)}`,
  )
  console.log(`Lyre's rate over that of ${name}: ${ratios.join('; ')}`)
}
