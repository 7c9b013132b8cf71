// Checks and writes the changes that a user makes to a map, and reports how they went.

import type { Field } from '../../../protocol/descriptions/fields.ts'
import { formatCompactAge } from '../../../src/base/durations.ts'
import { MapTimeoutError } from '../../../src/libraries/maps/errors.ts'
import type { MapEntry } from '../../../src/libraries/maps/types.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import type { KeysCheck, TypedValue } from '../../shared/maps.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import { withLabels } from '../fields/field-texts.ts'
import { SERVER } from '../outcomes.ts'
import { counted } from '../text-formatting.ts'

/** How long the page waits until all present holders have saved a change. */
const CONFIRM_MS = 10_000

/**
 * The result of the last change. `doubt` is a warning: nothing was written, and pressing Save again
 * confirms it.
 */
export interface Outcome {
  readonly kind: 'waiting' | 'done' | 'doubt' | 'failed'
  readonly text: string
  /** The node, or the server, whose absence has caused a failure. */
  readonly absent?: string | undefined
}

/** Why present programs refuse a value. Stored, it would put their defaults into effect. */
export function refusalOf({ refusals }: KeysCheck, field: Field | undefined): Outcome | undefined {
  const [first] = refusals
  if (first === undefined) return undefined

  const reason = (field ? withLabels(first.reason, 'value', field, first.key) : first.reason)
    .replace(`the value of ${first.key} is invalid: `, '')
    .replace(/Invalid string: must match pattern .*/, 'it does not have the right format')
    .replace(/\.$/, '')
  const names = listNodes(refusals.map(({ node }) => node))
  return { kind: 'failed', text: `Not saved: ${reason} (refused by ${names}).` }
}

/** The sentences about keys that no program uses. */
export function objectionsOf({ unused }: KeysCheck): string[] {
  return unused.map((text) => `${text.replace(/^no/, 'No')}${text.endsWith('?') ? '' : '.'}`)
}

export function listNodes(names: readonly string[]): string {
  return names.length > 5 ? counted(names.length, 'node') : names.join(', ')
}

export async function write(copy: MapCopy, command: TabLine, done: string): Promise<Outcome> {
  await copy.change(command)
  return await awaitHolders(copy, done)
}

/** Reports whether all nodes that store the map have saved the changes so far. */
export async function awaitHolders(copy: MapCopy, done: string): Promise<Outcome> {
  try {
    await copy.change({ mapSynced: copy.name, timeoutMs: CONFIRM_MS })
    return { kind: 'done', text: `${done} on ${listNodes(copy.status?.holders ?? [])}.` }
  } catch (error) {
    return { kind: 'failed', text: `${done}, but ${(error as Error).message}.` }
  }
}

export function failureOf(error: Error): Outcome {
  // Compares the name, because this bundle has its own copy of the class NetworkError.
  const absent = error.name === 'NetworkError' ? SERVER : undefined
  const isOpen = absent !== undefined || error instanceof MapTimeoutError
  const result = isOpen ? 'The change may have been saved or not' : 'Not saved'
  return { kind: 'failed', text: `${result}: ${error.message}`, absent }
}

/**
 * Warnings about likely mistakes in a typed value.
 * @param form `hasInputs`: whether its type is known.
 */
export function doubtsOf(
  { value, expiresMs, doubt }: TypedValue,
  previous: MapEntry | undefined,
  { hasInputs, keepsExpiry }: Readonly<Record<'hasInputs' | 'keepsExpiry', boolean>>,
): string[] {
  const doubts = doubt === undefined ? [] : [doubt]
  if (previous === undefined) return doubts
  if (!hasInputs && doubt === undefined && typeof value !== typeof previous.value) {
    doubts.push(
      `changes its type from ${typeof previous.value} to ${typeof value}, which programs may refuse`,
    )
  }
  if (!keepsExpiry && expiresMs === undefined && previous.expiresInMs !== undefined) {
    doubts.push(
      `would never expire, while the present one expires in ${formatCompactAge(previous.expiresInMs)}`,
    )
  }
  return doubts
}
