// The state of the form of a map, and what its buttons do.

import { useLayoutEffect, useState } from 'preact/hooks'
import { toBase64 } from '../../../protocol/base/base64.ts'
import type { MapEntry } from '../../../src/libraries/maps/types.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import type { KeysCheck, TypedValue } from '../../shared/maps.ts'
import { type Edits, type Filled, fill, hasMistake } from '../fields/field-texts.ts'
import { jsonWordOf, questionAbout, withAsciiDigits } from '../fields/number-texts.ts'
import type { PageState } from '../page-state.ts'
import { label, localized, plain } from '../text-formatting.ts'
import { type KeyChange, KeyChanges } from './map-changes.ts'
import {
  awaitHolders,
  doubtsOf,
  listNodes,
  type Outcome,
  objectionsOf,
  refusalOf,
  write,
} from './map-saving.ts'
import type { DeclaredSettings } from './map-settings.ts'

/** A stored entry, or a setting that is not set. */
export type Row = Pick<MapEntry, 'key' | 'value'> & Partial<MapEntry>

/** What a user has typed. */
interface Draft {
  readonly key: string
  /** The value, in the field for JSON. */
  readonly text: string
  /** The value, in the inputs of a declared setting. */
  readonly edits: Edits
  readonly expires: string
  /** Whether `expires` only shows the time that the key had left, and was not edited since. */
  readonly isExpiryTaken?: boolean
  /** The row that was copied into the form. */
  readonly taken?: Row
  /**
   * By key, the version that the form was opened with, or has written since. The form takes any
   * other key for a new one.
   */
  readonly versions: Map<string, number>
}

/** A draft with what is known about its key. */
interface Change {
  readonly draft: Draft
  readonly key: string
  readonly previous: MapEntry | undefined
  /** Undefined if the value needs the field for JSON. */
  readonly filled: Filled | undefined
}

interface EditedMap {
  readonly pageState: PageState
  readonly copy: MapCopy
  readonly stranded: readonly MapEntry[]
  readonly settings: DeclaredSettings
}

export interface Editor extends Change {
  readonly outcome: Outcome | undefined
  /** The changes of other keys, which the form names. */
  readonly others: readonly KeyChange[]
  edit(changes: Partial<Draft>): void
  save(event: Event): void
  remove(key: string): void
  /** Copies a row into the form. */
  take(row: Row): void
  clear(): void
}

/** A number within a duration. */
const AMOUNT = /[\d.,٫]+/g

function emptyDraft(): Draft {
  return { key: '', text: '', edits: new Map(), expires: '', versions: new Map() }
}

export function useEditor(map: EditedMap): Editor {
  const { copy, settings } = map
  const [draft, setDraft] = useState(emptyDraft)
  const [, redraw] = useState({})
  const [started] = useState(() => new KeyChanges(() => redraw({})))
  useLayoutEffect(() => {
    return () => started.leave((key, text) => alert(plain(`${settings.titleOf(key)}: ${text}`)))
  }, [])

  const change = changeOf(map, draft)
  const last = change.key === '' ? started.all.at(-1) : started.get(change.key)
  const others = started.all.filter((each) => each !== last)
  // A warning that arrives after a further edit must not confirm the new value.
  const isOutdated = last?.outcome.kind === 'doubt' && last.source !== draft
  const outcome: Outcome | undefined = isOutdated
    ? { ...last.outcome, kind: 'failed' }
    : last?.outcome

  const replace = (next: Draft): void => {
    setDraft(next)
    started.dismiss(last)
  }

  const save = (event: Event): void => {
    event.preventDefault()
    const isInRow = change.filled && draft.taken?.key === change.key
    const next = isInRow ? { ...draft, edits: new Map(), isExpiryTaken: true } : emptyDraft()
    const onWritten = (): void => setDraft((present) => (present === draft ? next : present))
    started.start(change.key, draft, () =>
      saveChange(map, change, outcome?.kind === 'doubt', onWritten),
    )
  }

  const remove = (key: string): void => {
    const title = settings.titleOf(key)
    if (!confirm(`Delete ${label(title, 255)} on all nodes?`)) return
    started.start(key, 'delete', () =>
      write(
        copy,
        { mapDelete: copy.name, key, replaces: seenVersion(copy, key) },
        `${label(title)} is deleted`,
      ),
    )
  }

  const take = (row: Row): void => {
    const { key, value, expiresInMs } = row
    const expires = expiresInMs === undefined ? '' : `${Math.ceil(expiresInMs / 1_000)}s`
    const json = typeof value === 'number' ? localized(value) : textOf(value)
    const text = settings.isSecret(key) ? '' : json
    const versions = new Map([[key, seenVersion(copy, key)]])
    // The server knows the expiry of its own entry, but not that of a stranded one.
    const isExpiryTaken = row.writtenAt === copy.get(key)?.writtenAt
    replace({
      key,
      text,
      edits: new Map(),
      expires,
      isExpiryTaken,
      taken: { ...row },
      versions,
    })
  }

  const edit = (changes: Partial<Draft>): void => replace({ ...draft, ...changes })
  return {
    ...change,
    outcome,
    others,
    edit,
    save,
    remove,
    take,
    clear: () => replace(emptyDraft()),
  }
}

function changeOf({ copy, stranded, settings }: EditedMap, draft: Draft): Change {
  // Trims the spaces that phone keyboards add, unless the key exists exactly as typed.
  const isKnown = draft.key === draft.taken?.key || copy.get(draft.key) !== undefined
  const key = isKnown ? draft.key : draft.key.trim()
  const previous = copy.get(key) ?? stranded.find((entry) => entry.key === key)

  const setting = settings.get(key)
  // The inputs keep their texts if the key is deleted while the form is open.
  const row = previous ?? (key === draft.taken?.key ? draft.taken : undefined)
  const present = row === undefined ? setting?.default : row.value
  const hasInputs =
    setting !== undefined &&
    (setting.field.kind !== 'other' || setting.field.options || settings.isSecret(key))
  return {
    draft,
    key,
    previous,
    filled: hasInputs ? fill(setting.field, draft.edits, present) : undefined,
  }
}

/** The server refuses a change if the key has another version by the time that it arrives. */
function seenVersion(copy: MapCopy, key: string): number {
  return copy.get(key)?.writtenAt ?? 0
}

/** Why saving would undo what somebody else has done. */
function conflictOf(copy: MapCopy, { versions }: Draft, key: string): string | undefined {
  const version = seenVersion(copy, key)
  if (version === (versions.get(key) ?? 0)) return undefined
  if (!versions.has(key)) return 'this key exists already. Press Change in its row'
  if (version !== 0) return 'this has changed meanwhile. Press Change to start from its new value'
  return 'this has changed meanwhile: it was deleted, or has expired. To add it again, press Close first'
}

/** Asks the holders first, and writes only if nothing is in doubt or the user has confirmed it. */
async function saveChange(
  { pageState, copy, settings }: EditedMap,
  { draft, key, previous, filled }: Change,
  isConfirmed: boolean,
  onWritten: () => void,
): Promise<Outcome> {
  const conflict = conflictOf(copy, draft, key)
  if (conflict !== undefined) return { kind: 'failed', text: `Not saved: ${conflict}.` }

  const word = filled === undefined ? jsonWordOf(draft.text) : filled.word
  if (word === undefined) return { kind: 'failed', text: 'Nothing was changed.' }
  const keepsExpiry = draft.isExpiryTaken === true && key === draft.taken?.key
  const expires = keepsExpiry ? '' : withAsciiDigits(draft.expires).trim()
  const numbers = [...(filled ? [] : [draft.text]), ...(expires.match(AMOUNT) ?? [])]
  const [question] = numbers.flatMap((number) => questionAbout(number) ?? [])
  if (question !== undefined) return { kind: 'failed', text: `${question} Nothing was changed.` }

  const replaces = seenVersion(copy, key)
  const typed = await pageState.request<TypedValue>({
    readValue: word,
    expires: expires.replace(AMOUNT, jsonWordOf),
  })
  // Bytes and an object with the field `base64` look the same as JSON, so the last value decides.
  const isObject = filled || Object.hasOwn(Object((draft.taken ?? previous)?.value), 'base64')
  const entry = { key, value: typed.value, ...(isObject && { isBytes: false }) }

  const check = await copy.ask<KeysCheck>(
    { mapCheck: copy.name, entries: [entry], withKeys: true },
    false,
  )
  const refusal = refusalOf(check, settings.get(key)?.field)
  if (refusal !== undefined) return refusal

  const isExplained = filled !== undefined && hasMistake(filled)
  const objections = objectionsOf(check)
  const doubts = doubtsOf(typed, previous, { hasInputs: filled !== undefined, keepsExpiry }).map(
    (text) => `The value ${text}.`,
  )
  const isInDoubt = objections.length + doubts.length > 0 || isExplained
  if (isInDoubt && !isConfirmed) {
    return { kind: 'doubt', text: [...objections, ...doubts, 'Nothing was changed yet.'].join(' ') }
  }

  // The user has confirmed the loss of an expiry, which is among the doubts.
  const expiresMs =
    typed.expiresMs ?? (previous?.expiresInMs === undefined ? undefined : 'Infinity')
  const command = {
    mapSet: copy.name,
    ...entry,
    ...(keepsExpiry ? { keepsExpiry } : { expiresMs }),
    replaces,
  }
  const verb = objections.length > 0 || isExplained ? 'stored' : 'saved'
  await copy.change(command)
  draft.versions.set(key, seenVersion(copy, key))
  const { kind, text } = await awaitHolders(copy, `${label(settings.titleOf(key))} is ${verb}`)
  onWritten()
  if (check.unknown.length > 0) {
    objections.push(`${listNodes(check.unknown)} could not be asked, and may ignore it.`)
  }
  const notes = settings.hasProgram ? [] : ['No present program declares which values it accepts.']
  return {
    kind: objections.length > 0 ? 'failed' : kind,
    text: [text, ...objections, ...notes].join(' '),
  }
}

/**
 * Formats a value for the form as JSON, so that the string "17" stays a string when it is saved
 * again.
 */
export function textOf(value: unknown): string {
  return JSON.stringify(value instanceof Uint8Array ? { base64: toBase64(value) } : value) ?? ''
}
