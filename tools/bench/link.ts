/**
 * Measures how old pictures and commands get on a link that cannot carry all pictures:
 * `npm run bench -- link`. The rows take turns, and the figures are medians of the rounds. A trial
 * mostly waits for its own link, so several run side by side.
 */

import { Command, Option } from 'commander'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { type LinkConditions, QUEUE_MS, TROUBLES, type Trouble } from './link-network.ts'
import { findRows, type LinkRow, ROW_NAMES } from './link-rows.ts'
import { PICTURE_BYTES, STYLES } from './link-task.ts'
import { measureLink, msOnLink } from './link-trial.ts'
import { count, type Spread, spread } from './report.ts'

interface Options {
  readonly row?: string[]
  readonly mbit?: number[]
  readonly lyre?: string[]
  readonly trouble?: Trouble[]
  readonly bbr?: boolean
  readonly loss?: number
  readonly members: number
  readonly rounds: number
  readonly seconds: number
  readonly parallel: number
}

/** A row at one speed. */
interface Series {
  readonly row: LinkRow
  readonly mbit: number
  readonly trouble: Trouble
  readonly rounds: Figures[]
}

const SPEEDS_MBIT = [2, 10]
const LEGEND = `Times are median ages at arrival, or round trips of calls, in the second half of a trial.
Infinity means that nothing has arrived. "rounds" has the best and the worst time of pictures.
"full" is the share of the link that all packets take. "pictures" counts only whole pictures,
for which the headers of TCP leave about 96 %. The worst command and the failed calls are those
of the worst round, from its first second on.`

const options = new Command('npm run bench -- link')
  .description(
    'A robot sends 30 pictures of 100 kB and four commands a second over a narrow link. ' +
      'With Lyre, a value and a call go with each command.',
  )
  .addOption(new Option('--row <names...>', 'what is measured').choices(ROW_NAMES))
  .option('--mbit <n...>', `the speeds of the link (default: ${SPEEDS_MBIT.join(' ')})`, addCount)
  .option('--lyre <folders...>', 'other builds that are measured, too: packages, or their dist/')
  .addOption(
    new Option(
      '--trouble <kinds...>',
      'pauses of 30 ms, or an upload of another program (default: all for keep-latest)',
    ).choices(TROUBLES),
  )
  .option('--bbr', 'use the congestion control BBR in place of CUBIC, the default of Linux')
  .option('--loss <percent>', 'lose this share of all packets; needs nftables', parseCount)
  .option(
    '--members <n>',
    'how many screens share the link; more than 1 only for Lyre',
    parseCount,
    1,
  )
  .option('--rounds <n>', 'how often each row is measured', parseCount, 5)
  .option('--seconds <n>', 'how long a trial sends', parseCount, 30)
  .option('--parallel <n>', 'how many trials run side by side', parseCount, 7)
  .parse()
  .opts<Options>()

function addCount(text: string, earlier: readonly number[] = []): number[] {
  return [...earlier, parseCount(text)]
}

function conditionsAt(mbit: number, trouble: Trouble = 'none'): LinkConditions {
  const { bbr, loss = 0, members } = options
  return { mbit, trouble, control: bbr ? 'bbr' : 'cubic', lossPercent: loss, memberCount: members }
}

/** A series ends at its first failure, and the others go on. */
async function measureAll(all: readonly Series[]): Promise<void> {
  const turns = Array.from({ length: options.rounds }, () => all)
    .flat()
    .values()
  const failed = new Set<Series>()

  // The workers share the iterator, so each takes the next turn.
  const work = async (): Promise<void> => {
    for (const series of turns) {
      if (failed.has(series)) continue
      try {
        series.rounds.push(
          await measureLink(series.row, conditionsAt(series.mbit, series.trouble), options.seconds),
        )
      } catch (error) {
        failed.add(series)
        console.error(`at ${series.mbit} Mbit/s: ${(error as Error).message}`)
        process.exitCode = 1
      }
    }
  }
  await Promise.all(Array.from({ length: options.parallel }, work))
}

function cellsOf({ row, rounds }: Series): object {
  const spreadOf = (head: string): Spread => spread(rounds.map((one) => one[head] as number))
  const { min, max } = spreadOf('picture, ms')
  return {
    ...rounded(mediansOf(rounds)),
    // A median would hide a bad round.
    ...rounded({ 'worst command': spreadOf('worst command').max }),
    ...(row.isLyre && { 'failed calls': spreadOf('failed calls').max }),
    rounds: `${count(min)}..${count(max)}`,
  }
}

function nameOf({ row, trouble }: Series): string {
  return trouble === 'none' ? row.name : `${row.name}, ${trouble}`
}

function seriesOf(row: LinkRow, mbit: number): Series[] {
  const usual: readonly Trouble[] = row.name.endsWith('keep-latest') ? TROUBLES : ['none']
  const troubles = options.trouble ?? usual
  return troubles.map((trouble) => ({ row, mbit, trouble, rounds: [] }))
}

function printTable(mbit: number, all: readonly Series[]): void {
  const measured = all.filter((series) => series.mbit === mbit && series.rounds.length > 0)
  const { control, lossPercent, memberCount } = conditionsAt(mbit)
  const link = `${mbit} Mbit/s, with a queue of ${QUEUE_MS} ms and ${lossPercent} % loss`
  console.log(`\n${link}; ${control.toUpperCase()}; screens: ${memberCount}`)
  console.table({
    'a picture on the link': rounded({ 'picture, ms': msOnLink(PICTURE_BYTES, mbit) }),
    ...Object.fromEntries(measured.map((series) => [nameOf(series), cellsOf(series)])),
  })
}

async function main(): Promise<void> {
  const { LYRE_NETWORK_IS_PRIVATE } = process.env
  if (LYRE_NETWORK_IS_PRIVATE !== 'yes') throw new Error('run this by npm run bench -- link')

  const speeds = [...new Set(options.mbit ?? SPEEDS_MBIT)]
  const rows = findRows(
    options.row ?? (options.members > 1 ? STYLES : undefined),
    options.lyre ?? [],
  )
  const rival = rows.find(({ isLyre }) => !isLyre)
  if (options.members > 1 && rival !== undefined)
    throw new Error(`${rival.name} has only one screen here: leave out its row, or --members`)
  const all = speeds.flatMap((mbit) => rows.flatMap((row) => seriesOf(row, mbit)))
  await measureAll(all)

  console.log(LEGEND)
  for (const mbit of speeds) printTable(mbit, all)
}

try {
  await main()
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 2
}
