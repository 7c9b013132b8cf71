// The keys of one map. It is a separate bundle, with its own copy of Preact, because a first visit
// does not need it.

import { render, type VNode } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { quoted } from '../../../src/base/wording.ts'
import type { MapEntry } from '../../../src/libraries/maps/types.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import { hasSecret } from '../../shared/secrets.ts'
import { formatValue } from '../fields/field-texts.ts'
import { useShownSecret } from '../fields/show-secret.tsx'
import type { PageState } from '../page-state.ts'
import { counted, inOrder, plain } from '../text-formatting.ts'
import { numberOf, Search } from './list-components.tsx'
import { ConflictList } from './map-conflicts.tsx'
import { type Row, textOf, useEditor } from './map-editor.ts'
import { EntryForm } from './map-form.tsx'
import { useCopy, useForbidden, useRefused } from './map-hooks.ts'
import { MapRow } from './map-row.tsx'
import { type Declarations, DeclaredSettings } from './map-settings.ts'

const SHORT_LIST = 8
const MORE_ROWS = 50

/** Which map the view shows. */
interface ViewProps extends Declarations {
  readonly name: string
  readonly pageState: PageState
  readonly canAct: boolean
  /** The key at which the view opens. */
  readonly firstKey: string | undefined
}

/** Draws the view into an element, or removes it if there are no props. */
export function draw(element: Element, props: ViewProps | undefined): void {
  render(props && <OpenMap {...props} />, element)
}

/**
 * The stranded values (whose writers lack the right), fetched again when their number or the nodes
 * that store the map change.
 */
function useStranded(copy: MapCopy): readonly MapEntry[] {
  const [entries, setEntries] = useState<readonly MapEntry[]>([])
  const { stranded: count = 0, holders = [] } = copy.status ?? {}
  useEffect(() => {
    if (count === 0) return setEntries([])
    let isCurrent = true
    const show = (fetched: readonly MapEntry[]) => isCurrent && setEntries(fetched)
    // If this fails, the view still shows their number and the command that lists them.
    copy.fetchStranded().then(show, () => show([]))
    return () => {
      isCurrent = false
    }
  }, [copy, count, holders.join()])
  return entries
}

function OpenMap(props: ViewProps): VNode {
  const { name, pageState, canAct, firstKey, descriptions, secrets } = props
  const { copy, version, error } = useCopy(pageState, name)
  const [search, setSearch] = useState(firstKey ?? '')
  const [countMax, setCountMax] = useState(SHORT_LIST)
  const stranded = useStranded(copy)
  const [shownKey, toggleSecret] = useShownSecret()
  const settings = useMemo(
    () => new DeclaredSettings(name, { descriptions, secrets }, shownKey),
    [name, descriptions, secrets, shownKey],
  )
  const refused = useRefused(copy, settings.keys)
  const editor = useEditor({ pageState, copy, stranded, settings })

  const keys = useMemo(
    () => keysOf(copy, settings),
    [copy, version, settings, copy.status?.isCaughtUp],
  )
  const found = useMemo(() => {
    const wanted = search.trim().toLowerCase()
    const has = (key: string) => searchedTextOf(copy, settings, key).toLowerCase().includes(wanted)
    return wanted === '' ? keys : keys.filter(has)
  }, [copy, keys, search])

  const { status } = copy
  const rows = found.slice(0, countMax).flatMap((key) => rowOf(copy, settings, key) ?? [])
  const forbidden = useForbidden(copy, [editor.key, ...rows.map(({ key }) => key)])
  const firstRow = firstKey && status?.isCaughtUp ? rowOf(copy, settings, firstKey) : undefined
  useEffect(() => {
    if (firstRow && canAct) editor.take(firstRow)
  }, [firstRow?.key])
  if (status === undefined && error === undefined) return <p>Looking…</p>

  const isTaken = editor.filled && editor.draft.taken?.key === editor.key
  const edited = isTaken ? rows.find(({ key }) => key === editor.key) : undefined
  const form = (
    <EntryForm
      map={name}
      editor={editor}
      settings={settings}
      isInRow={!!edited}
      isForbidden={editor.key !== '' && forbidden.includes(editor.key)}
    />
  )
  const common = { settings, refused, shownKey, toggleSecret, actions: canAct ? editor : undefined }

  return (
    <>
      {error !== undefined && <p class="failure sentence">{plain(error.message)}</p>}
      {status?.holders.length === 0 && (
        <p class="failure">
          No node that keeps this map is here, so it may be old, and cannot be changed.
        </p>
      )}
      {status !== undefined && status.stranded > 0 && (
        <p class="failure">
          The writers of {counted(status.stranded, 'key')} lack the right, so holders may differ. An
          owner decides with <code>lyre map review {quoted(name)}</code>.
        </p>
      )}
      {stranded.length > 0 && (
        <ul class="cards entries" aria-label="Stranded entries">
          {stranded.slice(0, MORE_ROWS).map((entry) => (
            <MapRow key={entry.key} {...common} row={entry} isStranded />
          ))}
        </ul>
      )}
      <ConflictList {...common} pageState={pageState} copy={copy} />
      {(keys.length > SHORT_LIST || search !== '') && (
        <Search name="Find a key or a value" value={search} onInput={setSearch} />
      )}
      <ul class="cards entries">
        {rows.map((row) => (
          <MapRow key={row.key} {...common} row={row} isForbidden={forbidden.includes(row.key)}>
            {row === edited && form}
          </MapRow>
        ))}
      </ul>
      {found.length + stranded.length === 0 && status?.isCaughtUp && (
        <p>{keys.length === 0 ? 'This map has no keys.' : 'Nothing matches this search.'}</p>
      )}
      {found.length > countMax && (
        <button type="button" onClick={() => setCountMax(countMax + MORE_ROWS)}>
          Show more ({numberOf(found.length - countMax)})
        </button>
      )}
      {canAct && !edited && form}
    </>
  )
}

/** The stored and the declared keys. Single settings come first, before thousands of cards. */
function keysOf(copy: MapCopy, settings: DeclaredSettings): string[] {
  // Until the copy has caught up, a missing key may well be set.
  const declared = copy.status?.isCaughtUp ? settings.keys : []
  return [...new Set([...declared, ...copy.keys().sort(inOrder)])]
}

/** What the row of a key shows, and the JSON of its value. A search must not confirm a secret. */
function searchedTextOf(copy: MapCopy, settings: DeclaredSettings, key: string): string {
  const { value, writer } = rowOf(copy, settings, key) ?? {}
  const field = settings.get(key)?.field
  return [
    settings.titleOf(key),
    key,
    hasSecret(field) ? '' : textOf(value),
    field && formatValue(field, value),
    writer,
  ].join(' ')
}

function rowOf(copy: MapCopy, settings: DeclaredSettings, key: string): Row | undefined {
  const entry = copy.get(key)
  if (entry !== undefined || !settings.keys.includes(key)) return entry
  return { key, value: settings.get(key)?.default }
}
