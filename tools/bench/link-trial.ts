/** One measurement of the benchmark `link`: a new link, new processes, and their figures. */

import { sleep } from './contender.ts'
import type { Figures } from './figures.ts'
import { addressOf, type LinkConditions, NarrowLink, ROBOT } from './link-network.ts'
import type { LinkRow } from './link-rows.ts'
import { type LinkTask, now, PICTURE_BYTES } from './link-task.ts'
import { type Line, type Program, withPrograms } from './program.ts'
import { spread } from './report.ts'

interface Programs {
  readonly robot: Program
  readonly screens: readonly Program[]
}

/** The part of a trial that counts. */
interface Period {
  readonly fromAt: number
  readonly untilAt: number
}

interface Arrival {
  readonly sentAt: number
  readonly arrivedAt: number
}

const WHOLE_TRIAL: Period = { fromAt: 0, untilAt: Number.POSITIVE_INFINITY }

/** Trials start one after the other, because a start is the only part that needs a processor. */
let lastStart: Promise<unknown> = Promise.resolve()

/** The time that a link needs for these bytes. */
export function msOnLink(bytes: number, mbit: number): number {
  return (bytes * 8) / (mbit * 1_000)
}

export async function measureLink(
  row: LinkRow,
  conditions: LinkConditions,
  seconds: number,
): Promise<Figures> {
  const link = new NarrowLink(conditions)
  const { memberCount } = conditions
  try {
    await link.untilUp()
    return await withPrograms(async (start) => {
      const open = async (role: LinkTask['role'], machine: number): Promise<Program> => {
        const command = row.command({ role, address: addressOf(ROBOT + 1), memberCount })
        const program = start(`${role} of ${row.name}`, link.on(machine, command))
        await program.told('ready')
        return program
      }
      const started = lastStart.then(async () => ({
        screens: await Promise.all(link.screens.map((screen) => open('screen', screen))),
        robot: await open('robot', ROBOT),
      }))
      lastStart = started.catch(() => {})
      const programs = await started
      link.begin(conditions.trouble)
      return observe(row, programs, link, seconds)
    })
  } finally {
    link.close()
  }
}

async function observe(
  { isLyre }: LinkRow,
  { robot, screens }: Programs,
  link: NarrowLink,
  seconds: number,
): Promise<Figures> {
  robot.tell('go')
  await Promise.all(screens.map((screen) => screen.told('picture')))

  // The queues fill in the first half.
  const halfMs = seconds * 500
  await sleep(halfMs)
  const earlierBytes = link.carriedBytes()
  const fromAt = now()
  await sleep(halfMs)
  const carriedBytes = link.carriedBytes() - earlierBytes
  const period = { fromAt, untilAt: now() }

  if (isLyre) {
    robot.tell('settle')
    await robot.told('settled')
  }

  const linesOf = (event: string): Line[] => screens.flatMap((screen) => screen.linesOf(event))
  const pictures = arrivalsIn(period, linesOf('picture'))
  const allCommands = arrivalsIn(WHOLE_TRIAL, linesOf('command'))
  const calls = arrivalsIn(period, robot.linesOf('call'))
  return {
    'picture, ms': medianAgeOf(pictures),
    'command, ms': medianAgeOf(arrivalsIn(period, linesOf('command'))),
    'worst command': Math.max(...allCommands.map(ageOf)),
    'full, %': (100 * msOnLink(carriedBytes, link.mbit)) / (period.untilAt - fromAt),
    'pictures, %': 100 * shareOfLink(pictures, link.mbit),
    ...(isLyre && {
      'value, ms': medianAgeOf(arrivalsIn(period, linesOf('value'))),
      'call, ms': medianAgeOf(calls),
      'failed calls': robot.linesOf('call-failed').length,
    }),
  }
}

function arrivalsIn({ fromAt, untilAt }: Period, lines: readonly Line[]): Arrival[] {
  return lines
    .map(({ values: [sentAt = 0, arrivedAt = 0] = [] }) => ({ sentAt, arrivedAt }))
    .filter(({ arrivedAt }) => arrivedAt >= fromAt && arrivedAt <= untilAt)
}

function ageOf({ sentAt, arrivedAt }: Arrival): number {
  return arrivedAt - sentAt
}

/** @returns Infinity if nothing has arrived, so that such a round counts as the worst. */
function medianAgeOf(arrivals: readonly Arrival[]): number {
  const ages = arrivals.map(ageOf)
  return ages.length === 0 ? Number.POSITIVE_INFINITY : spread(ages).median
}

/** Counts from the first arrival to the last, because a period cuts the pictures at its ends. */
function shareOfLink(pictures: readonly Arrival[], mbit: number): number {
  if (pictures.length < 2) return 0
  const { min, max } = spread(pictures.map(({ arrivedAt }) => arrivedAt))
  return msOnLink((pictures.length - 1) * PICTURE_BYTES, mbit) / (max - min)
}
