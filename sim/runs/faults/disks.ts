// The faults of disks.

import { formatAsSeconds } from '../../../src/base/durations.ts'
import type { DiskSnapshot, SimulatedDisk } from '../../world/disk/simulated-disk.ts'
import type { FaultContext, Repair } from '../fault-target.ts'
import type { Kind, NamedKind } from './fault-kind.ts'
import { addLayer, drawOne, drawPair, lasting, NO_REPAIR, PAIR, recurring } from './fault-kind.ts'
import { onMachines } from './processes.ts'
import { CHECKS, MINUTE_MS, USUAL_GAP } from './value-ranges.ts'

/** The longest time that a machine is off while its disk is exchanged. */
const EXCHANGE_MS = 10_000

export const full: Kind<'full'> = {
  ...lasting('full', 'fullMs', 'fullGapMs', 10_000),
  cause: addLayer,
  describe: (_, { who, lasts }) => `the disk of ${who} was full ${lasts}`,
  ofDisks: ({ machines }) => machines.map((machine) => [machine, 'is full']),
  sparedBy: () => ['disk'],
}

export const readonly: Kind<'readonly'> = {
  ...lasting('readonly', 'readOnlyMs', 'readOnlyGapMs', 10_000),
  cause: addLayer,
  describe: (_, { who, lasts }) => `the disk of ${who} was read-only ${lasts}`,
  ofDisks: ({ machines }) => machines.map((machine) => [machine, 'is read-only']),
  sparedBy: () => ['disk'],
}

export const restore: Kind<'restore'> = {
  limits: { restoreGapMs: USUAL_GAP },
  storm: recurring('restoreGapMs', (span) => {
    const { random, at } = span
    const one = drawOne(span, EXCHANGE_MS)
    return [{ kind: 'restore', ...one, backupAt: at - random.below(Math.min(at, MINUTE_MS)) }]
  }),
  fields: { backupAt: CHECKS.time },
  prepare(fault, { simulation, backups, at }) {
    const snapshotOf = (machine: string): DiskSnapshot => simulation.disk(machine).snapshot()
    at(Math.min(fault.backupAt, fault.at), () => backups.set(fault, fault.machines.map(snapshotOf)))
  },
  cause: (fault, context) =>
    fault.machines.map((machine, index) => {
      const backup = context.backups.get(fault)?.[index] as DiskSnapshot
      return whileOff(machine, context, (disk) => disk.restore(backup))
    }),
  describe: ({ backupAt }, { who, was }) =>
    `${who} ${was} restored from a backup made at ${formatAsSeconds(backupAt)}`,
  ofDisks: ({ machines }) => machines.map((machine) => [machine, 'is restored from a backup']),
  sparedBy: () => ['disk', 'crash', 'power'],
}

export const clone: Kind<'clone'> = {
  limits: { cloneGapMs: USUAL_GAP },
  needsPeers: true,
  storm: recurring('cloneGapMs', (span) => {
    const { random, at } = span
    const machines = drawPair(span)
    return [{ kind: 'clone', at, ms: random.between(100, EXCHANGE_MS), machines }]
  }),
  ...PAIR,
  cause: ({ machines: [from = '', to = ''] }, context) => [
    whileOff(to, context, (disk) => disk.restore(context.simulation.disk(from).snapshot())),
  ],
  describe: (_, { first, rest }) => `${rest} got a copy of the disk of ${first}`,
  ofDisks: ({ machines: [from = '', to = ''] }, nameOf) => [
    [to, `is replaced by a copy of that of ${nameOf(from)}`],
  ],
  sparedBy: () => ['disk', 'crash', 'power'],
  spare: (fault, isHit) => (isHit(fault.machines[1] as string) ? fault : undefined),
}

export const corrupt: Kind<'corrupt'> = {
  limits: { corruptGapMs: USUAL_GAP },
  storm: recurring('corruptGapMs', (span) => [{ kind: 'corrupt', ...drawOne(span, EXCHANGE_MS) }]),
  cause: ({ machines }, context) =>
    machines.map((name) => whileOff(name, context, (disk) => disk.damage())),
  describe: (_, { who }) => `a file on the disk of ${who} was damaged`,
  ofDisks: ({ machines }) => machines.map((machine) => [machine, 'is damaged']),
  sparedBy: () => ['disk', 'crash', 'power'],
}

/** Half of the machines sync slowly, as with a worn SD card. */
export const slowsync: NamedKind = {
  limits: { syncMs: { min: 1, max: MINUTE_MS, usual: 3_000 } },
  storm(span) {
    const random = span.random.fork(`slow sync from ${span.at}`)
    const worn = span.machines.filter(() => random.chance(0.5))
    return onMachines(span, worn, span.own)
  },
}

/** Changes a disk while its machine is off, so that the program finds the change when it starts. */
function whileOff(
  machine: string,
  context: FaultContext,
  change: (disk: SimulatedDisk) => void,
): Repair {
  const { simulation, target } = context
  const kept = { keepPort: false, keepUuid: false }
  const start = target.nodeOf(machine) && target.crash(machine, 'power', kept)
  change(simulation.disk(machine))
  return start ?? NO_REPAIR
}
