// Describes a fault of a schedule in words.

import type { LinkSettings } from '../../world/links.ts'
import type { MachineSettings } from '../../world/machines.ts'
import { type ScheduledFault, WHOLE_RUN_MS } from './schedule.ts'

const NAMES_MAX = 5
const UNITS: readonly (readonly [name: string, ms: number])[] = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
]

/** A virtual time for people, such as `12.4 s`. */
export function describeInstant(at: number): string {
  return `${(at / 1_000).toFixed(1)} s`
}

/** A fault in words, such as `at 12.4 s the power of store failed for 3.1 s`. */
export function describeFault(fault: ScheduledFault): string {
  const after = fault.kind === 'crash' && fault.after ? `, just after ${fault.after},` : ''
  return `at ${describeInstant(fault.at)}${after} ${whatHappened(fault)}`
}

/** A step of a clock, such as `2.5 hours back`. */
export function describeStep(byMs: number): string {
  return `${duration(Math.abs(byMs))} ${byMs < 0 ? 'back' : 'ahead'}`
}

function whatHappened(fault: ScheduledFault): string {
  const who = list(fault.machines)
  const [first, ...rest] = fault.machines
  const was = rest.length > 0 ? 'were' : 'was'
  const lasts = fault.ms < WHOLE_RUN_MS ? `for ${duration(fault.ms)}` : 'for the whole run'
  switch (fault.kind) {
    case 'crash': {
      const kept = [...(fault.keepUuid ? ['uuid'] : []), ...(fault.keepPort ? ['port'] : [])]
      const same = kept.length > 0 ? ` with the same ${list(kept)}` : ''
      if (fault.by === 'power') {
        return `the power of ${who} failed ${lasts}${same && `, and it came back${same}`}`
      }
      return `${who} ${was} killed, and started again ${duration(fault.ms)} later${same}`
    }
    case 'pause':
    case 'stutter':
      return `${who} ${was} paused ${lasts}`
    case 'sleep':
      return `${who} slept ${lasts}`
    case 'partition': {
      const others = fault.others === undefined ? 'all others' : list(fault.others)
      if (fault.oneWay) return `a partition lost all data from ${who} to ${others} ${lasts}`
      return `a partition separated ${who} from ${others} ${lasts}`
    }
    case 'stall':
      if (fault.oneWay) return `data from ${first} to ${list(rest)} was held up ${lasts}`
      return `the connections of ${first} with ${list(rest)} stalled ${lasts}`
    case 'reset': {
      const later = fault.afterBytes ? ` after ${fault.afterBytes} more bytes` : ''
      return `the connections between ${who} broke${later}`
    }
    case 'deaf':
      return `broadcasts of ${first} did not reach ${list(rest)} ${lasts}`
    case 'move':
      return `the address of ${who} changed`
    case 'links':
      return `the network ${list(ofLinks(fault.settings))} ${lasts}`
    case 'machine':
      return `${who} ${list(ofMachine(fault.settings))} ${lasts}`
    case 'clock':
      return `the clock of ${who} jumped ${describeStep(fault.byMs)}, and was corrected ${duration(fault.ms)} later`
    case 'full':
      return `the disk of ${who} was full ${lasts}`
    case 'readonly':
      return `the disk of ${who} was read-only ${lasts}`
    case 'restore':
      return `${who} ${was} restored from a backup made at ${describeInstant(fault.backupAt)}`
    case 'clone':
      return `${list(rest)} got a copy of the disk of ${first}`
    case 'corrupt':
      return `a file on the disk of ${who} was damaged`
  }
}

function ofLinks(settings: Partial<LinkSettings>): string[] {
  const { loss, burstGapMs, duplicate, reorder, damage, latencyMs } = settings
  const { bandwidthBytes, windowBytes, chunkBytes } = settings
  const share = (verb: string, part = 0): string | false =>
    part > 0 && `${verb} ${Number((100 * part).toPrecision(2))} % of packets`
  return phrases(settings, [
    share('lost', loss),
    burstGapMs !== undefined && 'lost packets in bursts',
    share('doubled', duplicate),
    share('reordered', reorder),
    share('damaged', damage),
    latencyMs !== undefined && `had a latency of ${latencyMs} ms`,
    bandwidthBytes !== undefined && `carried ${bandwidthBytes} bytes a second`,
    windowBytes !== undefined && `had a window of ${windowBytes} bytes`,
    chunkBytes !== undefined && `split data into pieces of size ${chunkBytes}`,
  ])
}

function ofMachine(settings: Partial<MachineSettings>): string[] {
  const { driftPpm: ppm, powerSaveMs, descriptorsMax } = settings
  return phrases(settings, [
    ppm !== undefined && `had a clock that ran ${Math.abs(ppm)} ppm ${ppm < 0 ? 'slow' : 'fast'}`,
    powerSaveMs !== undefined && `got datagrams only every ${duration(powerSaveMs)} to save power`,
    descriptorsMax !== undefined && `could open only ${descriptorsMax} sockets`,
  ])
}

/** Settings that have no phrase come from a file that somebody edited. */
function phrases(settings: object, all: readonly (string | false)[]): string[] {
  const some = all.filter((phrase) => phrase !== false)
  return some.length > 0 ? some : [`had the settings ${JSON.stringify(settings)}`]
}

function duration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  const [unit, unitMs] = UNITS.find(([, size]) => ms >= 2 * size) ?? ['s', 1_000]
  return `${(ms / unitMs).toFixed(1)} ${unit}`
}

function list(names: readonly string[]): string {
  const rest = names.length > NAMES_MAX ? names.length - NAMES_MAX + 1 : 1
  const last = rest > 1 ? `${rest} more` : (names.at(-1) ?? 'no machine')
  return names.length > 1 ? `${names.slice(0, -rest).join(', ')} and ${last}` : last
}
