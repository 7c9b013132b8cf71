// Builds the fault settings of a run from a list such as
// `loss=0.1,burst=3s,partition=halves,pause`, or from a seed. Each kind has its own random stream,
// so that removing one does not change the others. schedule-generator.ts turns the settings into a
// schedule. `swarm` (swarm testing) omits half of the kinds, because many faults at once can hide
// problems that a few alone would show.

import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { UsageError } from '../../../src/errors.ts'
import { splitList } from '../../../src/node/options/flag-options.ts'
import type { Random } from '../../world/random.ts'
import { drawEveryday } from './default-fault-mix.ts'
import type { NamedKind } from './fault-kind.ts'
import type { Faults } from './fault-options.ts'
import { NAMED_KINDS } from './kind-registry.ts'
import { expectedOf, type Limit, offOf, readValue } from './value-ranges.ts'

const KINDS = [...NAMED_KINDS.values()]
const LIMITS = new Map(KINDS.flatMap(({ limits }) => Object.entries(limits)))

/** No faults. */
export const NO_FAULTS: Faults = Object.assign({}, ...KINDS.map(without))

/** The default faults of a scenario, for readFaults(). default-fault-mix.ts draws them. */
export const SCENARIO_FAULTS = 'everyday'

/** The names of all faults, for readFaults(). */
export const FAULT_KINDS: readonly string[] = [...NAMED_KINDS.keys()]

/**
 * Reads a list of faults with or without values, such as `loss=0.1,burst=3s,pause`. `none` is no
 * fault, `swarm` a random choice that tests Lyre, and `everyday` one that tests programs.
 * Later entries win, and `=0` removes a fault: `swarm,crash=0,loss=0.3`. Durations are `250ms`,
 * `3s`, `1m`, `1h`.
 * @throws UsageError if a name or a value is wrong.
 */
export function readFaults(line: string, random: Random): Faults {
  let faults = NO_FAULTS
  for (const word of splitList(line)) faults = { ...faults, ...readWord(word, random) }
  return faults
}

function readWord(word: string, random: Random): Partial<Faults> {
  if (word === '' || word === 'none') return {}
  if (word === 'swarm') return drawSwarm(random)
  if (word === SCENARIO_FAULTS) return drawEveryday(random.fork(word))
  const [name = '', ...rest] = word.split('=')
  const kind = NAMED_KINDS.get(name)
  if (kind === undefined) {
    throw new UsageError(
      `there is no fault ${name}; there are swarm, none, ${FAULT_KINDS.join(', ')}, ${SCENARIO_FAULTS}`,
    )
  }
  const value = rest.length > 0 ? rest.join('=') : undefined
  if (value === '0') return without(kind)
  const fields = Object.entries(kind.limits)
  const field = fields.find(([, limit]) => Object(limit).usual) ?? (fields[0] as [string, Limit])
  return withImplied(kind, { [field[0]]: readValue(name, value, field) })
}

/** Draws the faults of a swarm, each with a probability of one half. */
function drawSwarm(random: Random): Partial<Faults> {
  const all = [...NAMED_KINDS].map(([name, kind]) => {
    if (kind.swarm === undefined) return {}
    const stream = random.fork(name)
    return stream.chance(0.5) ? withImplied(kind, kind.swarm(stream)) : without(kind)
  })
  return Object.assign({}, ...all)
}

function withImplied(kind: NamedKind, given: Partial<Faults>): Partial<Faults> {
  return { ...kind.implies?.(given as Required<Faults>), ...given }
}

function without({ limits }: NamedKind): Partial<Faults> {
  return Object.fromEntries(Object.entries(limits).map(([key, limit]) => [key, offOf(limit)]))
}

/**
 * Checks faults that come from a file.
 * @throws UsageError if a fault is wrong.
 */
export function checkFaults(given: unknown): asserts given is Partial<Faults> {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new UsageError('faults has to be an object')
  }
  refuseUnknownOptions('faults', given, NO_FAULTS)
  for (const [key, value] of Object.entries(given)) {
    const right = expectedOf(LIMITS.get(key) as Limit, value)
    if (right === undefined) continue
    throw new UsageError(`faults.${key} has to be ${right}, not ${JSON.stringify(value)}`)
  }
}
