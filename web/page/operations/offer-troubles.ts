// What is wrong with the offers of files.

import type { MemberState, OfferRow } from '../../shared/operations.ts'
import type { FailedUpdate, ViewModel } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import type { Trouble } from './list-components.tsx'

export const STATES: Readonly<
  Record<MemberState, readonly [words: string, kind?: Trouble | 'good']>
> = {
  failed: ['failed', 'bad'],
  full: ['with a full disk', 'bad'],
  behind: ['behind', 'warn'],
  fetching: ['fetching'],
  trying: ['on trial'],
  done: ['up to date', 'good'],
}

export function troubleOfOffer({ counts }: OfferRow): Trouble {
  return troubleOfState(counts[0]?.[0] ?? 'done')
}

export function troubleOfState(state: MemberState): Trouble {
  const [, kind] = STATES[state]
  return kind === 'good' ? undefined : kind
}

/** The failed updates whose version no node offers any more, grouped by version. */
export function withdrawnOf(
  { failedUpdates = [] }: ViewModel,
  offers: readonly OfferRow[],
): FailedUpdate[][] {
  const versions = groupBy(failedUpdates, ({ id }) => id)
  for (const { id } of offers) versions.delete(id)
  return [...versions.values()]
}
