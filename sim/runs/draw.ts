// Draws a schedule from the numbers of Faults. Each kind has its own random numbers, so that removing one kind does not change
// the others.

import type { LinkSettings } from '../world/links.ts'
import type { MachineSettings } from '../world/machines.ts'
import type { Random } from '../world/random.ts'
import { type CrashKind, type Faults, NO_FAULTS } from './faults/faults.ts'
import type { Schedule, ScheduledFault } from './faults/schedule.ts'

/** The machines and the time for which faults are drawn. */
export interface Span {
  readonly machines: readonly string[]
  /** Only forked, so it can be passed again. */
  readonly random: Random
  /** Default: 0. */
  readonly from?: number
  readonly ms: number
}

/** What a kind of fault draws from. */
interface Draw {
  readonly faults: Required<Faults>
  readonly machines: readonly string[]
  readonly random: Random
  readonly at: number
  readonly endAt: number
}

/** Draws the faults that one occurrence of a kind consists of. */
type DrawKind = (draw: Draw) => ScheduledFault[]

/** The mean time until the power returns after a brownout or a blackout, if the faults do not say. */
const DOWN_MS = 5_000
/** The longest time for which a brownout holds data back. */
const BROWNOUT_MS = 3_000
/** The longest time that a machine is off while its disk is exchanged. */
const EXCHANGE_MS = 10_000

/** Draws the faults of a run that has one storm. All of them are repaired at the end of the span. */
export function drawSchedule(faults: Faults, span: Span): Schedule {
  const endAt = (span.from ?? 0) + span.ms
  const all = [...drawConditions(faults, span), ...drawStorm(faults, span)]
  return all.map((fault) => endBy(fault, endAt))
}

/** Draws the faults that nodes have to live with also in the calm: slow links and inexact clocks. */
export function drawConditions(faults: Faults, span: Span): Schedule {
  const { latencyMs, jitterMs, chunkBytes, windowBytes, bandwidthBytes, driftPpm } = faults
  const isUsual = latencyMs === NO_FAULTS.latencyMs && jitterMs === NO_FAULTS.jitterMs
  const drifts = span.random.fork('drift')
  return [
    ...links(span, !isUsual, { latencyMs, jitterMs }),
    ...links(span, bandwidthBytes > 0, { bandwidthBytes }),
    ...links(span, windowBytes !== NO_FAULTS.windowBytes, { windowBytes }),
    ...links(span, chunkBytes !== NO_FAULTS.chunkBytes, { chunkBytes }),
    ...span.machines.flatMap((name) => {
      const ppm = drifts.between(-driftPpm, driftPpm)
      return machine(span, ppm === 0 ? [] : [name], { driftPpm: ppm })
    }),
  ]
}

/** Draws the faults of one storm. All are repaired at its end, except stalls, which end by themselves. */
export function drawStorm(given: Faults, span: Span): Schedule {
  const faults = { ...NO_FAULTS, ...given } as Required<Faults>
  const { machines, from = 0, ms } = span
  const endAt = from + ms
  const schedule = [...weather(faults, span), ...deafness(faults, span)]
  for (const [name, gapMs, drawKind] of kindsOf(faults, span)) {
    if (gapMs <= 0 || machines.length === 0) continue
    const random = span.random.fork(`${name} from ${from}`)
    const after = (at: number): number => at + 1 + random.exponential(gapMs)
    for (let at = after(from); at < endAt; at = after(at)) {
      for (const fault of drawKind({ faults, machines, random, at, endAt })) {
        if (fault.at < endAt) schedule.push(fault.kind === 'stall' ? fault : endBy(fault, endAt))
      }
    }
  }
  return schedule.sort((one, other) => one.at - other.at)
}

/** The kinds that happen again and again: the name of their random numbers, and the mean time in between. */
function kindsOf(faults: Required<Faults>, span: Span): [string, number, DrawKind][] {
  const ofPairs = (gapMs: number): number => (span.machines.length > 1 ? gapMs : 0)
  return [
    ...stutters(faults, span),
    ['stall', ofPairs(faults.stallGapMs), stall],
    ['reset', ofPairs(faults.resetGapMs), reset],
    ['partition', ofPairs(faults.partitions.length && faults.partitionGapMs), partition],
    ['swizzle', ofPairs(faults.swizzleGapMs), swizzle],
    ['pause', faults.pauseGapMs, lasting('pause', faults.pauseMs)],
    ['crash', faults.crashes.length && faults.crashGapMs, crash],
    ['move', faults.moveGapMs, move],
    ['brownout', ofPairs(faults.brownoutGapMs), brownout],
    ['blackout', faults.blackoutGapMs, blackout],
    ['sleep', faults.sleepGapMs, lasting('sleep', faults.sleepMs)],
    ['clock', faults.clockMs && faults.clockGapMs, clock],
    ['full', faults.fullGapMs, lasting('full', faults.fullMs)],
    ['readonly', faults.readOnlyGapMs, lasting('readonly', faults.readOnlyMs)],
    ['restore', faults.restoreGapMs, restore],
    ['clone', ofPairs(faults.cloneGapMs), clone],
    ['corrupt', faults.corruptGapMs, corrupt],
  ]
}

function endBy(fault: ScheduledFault, endAt: number): ScheduledFault {
  return { ...fault, ms: Math.min(fault.ms, endAt - fault.at) }
}

function links({ from = 0, ms }: Span, isOn: boolean, settings: Partial<LinkSettings>): Schedule {
  return isOn ? [{ kind: 'links', at: from, ms, machines: [], settings }] : []
}

function machine(
  { from = 0, ms }: Span,
  machines: readonly string[],
  settings: Partial<MachineSettings>,
): Schedule {
  return machines.length > 0 ? [{ kind: 'machine', at: from, ms, machines, settings }] : []
}

/** The faults of links and machines that last for a whole storm. */
function weather(faults: Faults, span: Span): Schedule {
  const { loss, burstMs, burstGapMs, duplicate, reorder, reorderMs, damage } = faults
  const { powerSaveMs, descriptorsMax } = faults
  const radios = span.random.fork('power save')
  const saving = span.machines.filter(() => powerSaveMs > 0 && radios.chance(0.5))
  return [
    ...links(span, loss > 0, { loss }),
    ...links(span, burstMs > 0 && burstGapMs > 0, { burstMs, burstGapMs }),
    ...links(span, duplicate > 0, { duplicate }),
    ...links(span, reorder > 0, { reorder, reorderMs }),
    ...links(span, damage > 0, { damage }),
    ...machine(span, saving, { powerSaveMs }),
    ...machine(span, descriptorsMax > 0 ? span.machines : [], { descriptorsMax }),
  ]
}

/** Only one direction of a pair fails. If both did, the two nodes could not find each other. */
function deafness({ deaf }: Faults, span: Span): Schedule {
  if (deaf <= 0) return []
  const { machines, from: at = 0, ms } = span
  const random = span.random.fork('deaf')
  return machines.flatMap((one, index) =>
    machines.slice(index + 1).flatMap((other): Schedule => {
      if (!random.chance(deaf)) return []
      return [{ kind: 'deaf', at, ms, machines: random.chance(0.5) ? [one, other] : [other, one] }]
    }),
  )
}

/** A quarter of the processes pause repeatedly for a short time. */
function stutters({ stutterMs, stutterGapMs }: Faults, span: Span): [string, number, DrawKind][] {
  if (stutterMs <= 0) return []
  const all = span.random.fork('stutter').shuffle([...span.machines.entries()])
  return all.slice(0, Math.ceil(all.length / 4)).map(([index, name]) => [
    `stutter of ${index}`,
    stutterGapMs,
    ({ random, at }) => {
      const ms = random.between(Math.min(10, stutterMs), stutterMs)
      return [{ kind: 'stutter', at, ms, machines: [name] }]
    },
  ])
}

function pairOf({ random, machines }: Draw): string[] {
  return random.shuffle(machines).slice(0, 2)
}

function stall(draw: Draw): ScheduledFault[] {
  const { faults, random, at } = draw
  const machines = pairOf(draw)
  const ms = random.between(1, faults.stallMs)
  return [{ kind: 'stall', at, ms, machines, oneWay: random.chance(0.5) }]
}

function reset(draw: Draw): ScheduledFault[] {
  const { faults, random, at, endAt } = draw
  const machines = pairOf(draw)
  const afterBytes = random.chance(0.5) ? random.between(0, faults.resetBytes) : 0
  return [{ kind: 'reset', at, ms: afterBytes > 0 ? endAt - at : 0, machines, afterBytes }]
}

function partition({ faults, machines: all, random, at }: Draw): ScheduledFault[] {
  const { partitions, partitionMs } = faults
  const shape = random.pick(partitions)
  const order = random.shuffle(all)
  const ms = random.between(Math.ceil(partitionMs / 20), 2 * partitionMs)
  const bridge = shape === 'bridge' ? 1 : 0
  const side = new Set(
    shape === 'coin'
      ? order.filter(() => random.chance(0.5))
      : order.slice(bridge, shape === 'isolate' ? 1 : Math.ceil(order.length / 2)),
  )
  // In their usual order, because people read them.
  const machines = all.filter((name) => side.has(name))
  const others = all.filter((name) => !side.has(name) && (bridge === 0 || name !== order[0]))
  const oneWay = shape === 'oneway' || random.chance(0.2)
  if (machines.length === 0 || others.length === 0) return []
  return [{ kind: 'partition', at, ms, machines, others, oneWay }]
}

/** Some machines are cut off one by one, and connected again in another order. */
function swizzle({ machines, random, at }: Draw): ScheduledFault[] {
  const order = random.shuffle(machines)
  return order.slice(0, 1 + random.below(Math.ceil(order.length / 2))).map((name) => {
    const cutMs = random.below(5_000)
    const backMs = 5_000 + random.below(15_000)
    return { kind: 'partition', at: at + cutMs, ms: backMs - cutMs, machines: [name] }
  })
}

function lasting(kind: 'pause' | 'sleep' | 'full' | 'readonly', msMax: number): DrawKind {
  return ({ machines: all, random, at }) => {
    const machines = [random.pick(all)]
    return [{ kind, at, ms: random.between(100, Math.max(100, msMax)), machines }]
  }
}

function crash(draw: Draw): ScheduledFault[] {
  const { faults, random } = draw
  const machines = [random.pick(draw.machines)]
  return [crashOf(draw, machines, random.pick(faults.crashes), Math.max(1, faults.downMs))]
}

function crashOf(
  { faults, random, at }: Draw,
  machines: readonly string[],
  by: CrashKind,
  downMs = faults.downMs || DOWN_MS,
): ScheduledFault {
  const ms = 1 + random.exponential(downMs)
  const port = faults.portReuse && { keepPort: true }
  const uuid = faults.sameUuid && { keepUuid: true }
  return { kind: 'crash', at, ms, machines, by, ...port, ...uuid }
}

/**
 * A machine still receives, but its answers no longer get out, and then its power fails. A crash alone rarely falls between a
 * request and its answer.
 */
function brownout(draw: Draw): ScheduledFault[] {
  const { random, at } = draw
  const machines = random.shuffle(draw.machines)
  const ms = random.between(100, BROWNOUT_MS)
  // The stall outlasts the machine, so that what it held back is lost.
  const held: ScheduledFault = { kind: 'stall', at, ms: ms + 1, machines, oneWay: true }
  return [held, crashOf({ ...draw, at: at + ms }, machines.slice(0, 1), 'power')]
}

function blackout(draw: Draw): ScheduledFault[] {
  return [crashOf(draw, draw.machines, 'power')]
}

function move({ machines: all, random, at }: Draw): ScheduledFault[] {
  const machines = [random.pick(all)]
  const ms = random.between(1_000, 20_000)
  return [{ kind: 'move', at, ms, machines, reset: random.chance(0.5) }]
}

/** Steps of seconds are as frequent as steps of hours, because they break different programs. */
function clock({ faults, machines: all, random, at }: Draw): ScheduledFault[] {
  const machines = [random.pick(all)]
  const sizes = [10_000, 120_000, faults.clockMs].map((ms) => Math.min(ms, faults.clockMs))
  const sizeMs = random.pick(sizes)
  const byMs = random.between(Math.ceil(sizeMs / 10), sizeMs) * (random.chance(0.5) ? 1 : -1)
  return [{ kind: 'clock', at, ms: random.between(1_000, 30_000), machines, byMs }]
}

function restore({ machines: all, random, at }: Draw): ScheduledFault[] {
  const machines = [random.pick(all)]
  const ms = random.between(100, EXCHANGE_MS)
  return [{ kind: 'restore', at, ms, machines, backupAt: at - random.below(Math.min(at, 60_000)) }]
}

function clone(draw: Draw): ScheduledFault[] {
  const machines = pairOf(draw)
  return [{ kind: 'clone', at: draw.at, ms: draw.random.between(100, EXCHANGE_MS), machines }]
}

function corrupt({ machines: all, random, at }: Draw): ScheduledFault[] {
  const machines = [random.pick(all)]
  return [{ kind: 'corrupt', at, ms: random.between(100, EXCHANGE_MS), machines }]
}
