// The conflicts of a map, each of which a user can settle either way.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { quoted } from '../../../src/base/wording.ts'
import { entryOf, type MapCopy } from '../../client/map-replica.ts'
import type { Conflicts, KeysCheck } from '../../shared/maps.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import type { PageState } from '../page-state.ts'
import { counted, label } from '../text-formatting.ts'
import { useConflicts, useForbidden } from './map-hooks.ts'
import { MapRow, type RowSurroundings } from './map-row.tsx'
import { failureOf, type Outcome, refusalOf, write } from './map-saving.ts'
import type { DeclaredSettings } from './map-settings.ts'

const SHOWN_MAX = 50

type Conflict = Conflicts['first'][number]

interface ListProps extends RowSurroundings {
  readonly pageState: PageState
  readonly copy: MapCopy
}

export function ConflictList({ pageState, copy, ...common }: ListProps): VNode {
  const { settings, actions } = common
  const [isBusy, setBusy] = useState(false)
  const { count, first } = useConflicts(copy, isBusy)
  const shown = first.slice(0, SHOWN_MAX)
  const keys = shown.map(({ lost }) => lost.key)
  const forbidden = useForbidden(copy, keys)
  const id = `conflicts ${copy.name}`

  const choose = async (conflict: Conflict, side: keyof Conflict): Promise<void> => {
    setBusy(true)
    pageState.outcomes.dismiss(id)
    const outcome = await settle(copy, settings, conflict, side).catch(failureOf)
    const hasFailed = outcome.kind !== 'done'
    pageState.outcomes.set(id, `a conflict in ${copy.name}`, { ...outcome, hasFailed })
    setBusy(false)
  }

  const rowOf = (conflict: Conflict, side: keyof Conflict): VNode => {
    const { key, writer } = conflict[side]
    const verb = side === 'kept' ? 'Keep' : 'Take'
    return (
      <MapRow {...common} refused={[]} row={entryOf(conflict[side])} side={side}>
        {actions && (
          <button
            type="button"
            aria-label={`${verb} the change of ${label(key)} by ${label(writer)}`}
            disabled={isBusy || !pageState.isConnected || forbidden.includes(key)}
            // The second tap of a double tap could hit the conflict that has moved up.
            onClick={({ detail }) => detail < 2 && choose(conflict, side)}
          >
            {verb} this
          </button>
        )}
      </MapRow>
    )
  }

  return (
    <>
      <OutcomePlace pageState={pageState} id={id} />
      {count > 0 && (
        <>
          <p class="failure">
            Conflicts have lost {counted(count, 'change')}. To end one, keep what has won, or take
            what has lost. <code>lyre map get {quoted(copy.name)} --conflicts</code> lists them all.
          </p>
          <ul class="cards entries" aria-label="Conflicts">
            {shown.flatMap((conflict) => [rowOf(conflict, 'kept'), rowOf(conflict, 'lost')])}
          </ul>
        </>
      )}
    </>
  )
}

/** Writes one side again, unless the key has changed since the user saw the winner. */
async function settle(
  copy: MapCopy,
  settings: DeclaredSettings,
  conflict: Conflict,
  side: keyof Conflict,
): Promise<Outcome> {
  const { key, value, isBytes, expiresInMs } = conflict[side]
  const replaces = conflict.kept.value === undefined ? 0 : conflict.kept.writtenAt
  const title = label(settings.titleOf(key))
  if (value === undefined)
    return await write(copy, { mapDelete: copy.name, key, replaces }, `${title} is deleted`)

  const entry = { key, value, isBytes: isBytes ?? false }
  const check = await copy.ask<KeysCheck>({ mapCheck: copy.name, entries: [entry] }, false)
  const refusal = refusalOf(check, settings.get(key)?.field)
  if (refusal !== undefined) return refusal
  const expiry = side === 'kept' ? { keepsExpiry: true } : { expiresMs: expiresInMs ?? 'Infinity' }
  return await write(
    copy,
    { mapSet: copy.name, ...entry, ...expiry, replaces },
    `${title} is saved`,
  )
}
