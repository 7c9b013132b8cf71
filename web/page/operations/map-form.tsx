// The form with which a user changes and deletes the keys of a map.

import type { RefObject, VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { MapTimeoutError } from '../../../src/libraries/maps/errors.ts'
import type { MapEntry } from '../../../src/libraries/maps/types.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import { toBase64 } from '../../shared/json-encoding.ts'
import type { TypedValue } from '../../shared/maps.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import type { Viewer } from '../page-state.ts'
import { age, counted, label, plain } from '../text-formatting.ts'
import { Literal } from './services.tsx'

/** How long the page waits until all present holders have saved a change. */
const CONFIRM_MS = 10_000

/** What a user has typed. */
interface Draft {
  readonly key: string
  readonly text: string
  readonly expires: string
  /** The entry that was copied into the form. */
  readonly taken?: MapEntry
}

/** The result of the last change. `doubt` is a warning: nothing was written, and pressing Save again confirms it. */
interface Outcome {
  readonly kind: 'waiting' | 'done' | 'doubt' | 'failed'
  readonly text: string
}

const EMPTY: Draft = { key: '', text: '', expires: '' }

/** The state of the form, and what its buttons and those of the entries do. */
export interface Editor {
  readonly draft: Draft
  readonly outcome: Outcome | undefined
  readonly form: RefObject<HTMLFormElement | null>
  edit(changes: Partial<Draft>): void
  save(event: Event): void
  remove(key: string): void
  /** Copies an entry into the form. */
  take(entry: MapEntry): void
}

export function useEditor(viewer: Viewer, copy: MapCopy, stranded: readonly MapEntry[]): Editor {
  const { name } = copy
  const [draft, setDraft] = useState(EMPTY)
  const [outcome, setOutcome] = useState<Outcome>()
  const form = useRef<HTMLFormElement>(null)
  const isBusy = useRef(false)
  /** Ignores further taps while a change is in progress. */
  const act = async (work: () => Promise<Outcome>): Promise<void> => {
    if (isBusy.current) return
    isBusy.current = true
    setOutcome({ kind: 'waiting', text: 'Saving…' })
    setOutcome(await work().catch(failureOf))
    isBusy.current = false
  }
  const edit = (changes: Partial<Draft>): void => {
    setDraft({ ...draft, ...changes })
    if (!isBusy.current) setOutcome(undefined)
  }
  const save = (event: Event): void => {
    event.preventDefault()
    const isConfirmed = outcome?.kind === 'doubt'
    void act(async () => {
      // Trims the spaces that phone keyboards add, unless the key exists exactly as typed.
      const isKnown = draft.key === draft.taken?.key || copy.get(draft.key) !== undefined
      const key = isKnown ? draft.key : draft.key.trim()
      const previous = copy.get(key) ?? stranded.find((entry) => entry.key === key)
      const read = { readValue: draft.text, expires: draft.expires.trim() }
      const typed = await viewer.request<TypedValue>(read)
      const doubts = doubtsOf(typed, previous).map((doubt) => `The value ${doubt}.`)
      if (doubts.length > 0 && !isConfirmed) return { kind: 'doubt', text: doubts.join(' ') }
      const { value, expiresMs } = typed
      // Bytes and an object with the field `base64` look the same in the form, so the previous value decides.
      const isObject = Object.hasOwn(Object((draft.taken ?? previous)?.value), 'base64')
      const saved = await write(
        copy,
        { mapSet: name, key, value, expiresMs, ...(isObject && { isBytes: false }) },
        `${label(key)} is saved`,
      )
      setDraft((present) => (present === draft ? EMPTY : present))
      return saved
    })
  }
  const remove = (key: string): void => {
    if (!confirm(`Delete ${label(key, 255)} on all nodes?`)) return
    void act(() => write(copy, { mapDelete: name, key }, `${label(key)} is deleted`))
  }
  const take = (taken: MapEntry): void => {
    const { key, value, expiresInMs } = taken
    const expires = expiresInMs === undefined ? '' : `${Math.ceil(expiresInMs / 1_000)}s`
    edit({ key, text: textOf(value), expires, taken })
    form.current?.querySelectorAll('input')[2]?.focus()
  }
  return { draft, outcome, form, edit, save, remove, take }
}

export function EntryForm({ editor }: { readonly editor: Editor }): VNode {
  const { draft, outcome, form, edit, save } = editor
  // Scrolls the result into view, because on a phone it is off screen below the button or a long list.
  useEffect(() => {
    if (outcome !== undefined) form.current?.lastElementChild?.scrollIntoView({ block: 'nearest' })
  }, [outcome, form])
  return (
    <form ref={form} class="entry-form" onSubmit={save}>
      <div class="choices">
        <Field name="Key" value={draft.key} example="card/17" onInput={(key) => edit({ key })} />
        <Field
          name="Expires"
          value={draft.expires}
          example="Never, or such as 24h"
          onInput={(expires) => edit({ expires })}
        />
        <Field
          name="Value"
          value={draft.text}
          example="JSON or text"
          onInput={(text) => edit({ text })}
        />
      </div>
      <button type="submit" class="primary" disabled={draft.key === '' || draft.text === ''}>
        {outcome?.kind === 'doubt' ? 'Save anyway' : 'Save'}
      </button>
      <p
        role="status"
        class={outcome?.kind === 'failed' || outcome?.kind === 'doubt' ? 'failure' : ''}
      >
        {plain(outcome?.text ?? '')}
      </p>
    </form>
  )
}

function Field(props: {
  readonly name: string
  readonly value: string
  readonly example: string
  readonly onInput: (value: string) => void
}): VNode {
  const { name, value, example, onInput } = props
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: Literal is an input.
    <label>
      {name}
      <Literal name={name} value={value} placeholder={example} onInput={onInput} />
    </label>
  )
}

/** Writes a change, and reports whether all nodes that store the map have saved it. */
async function write(copy: MapCopy, command: TabLine, done: string): Promise<Outcome> {
  await copy.change(command)
  try {
    await copy.change({ mapSynced: copy.name, timeoutMs: CONFIRM_MS })
    const holders = copy.status?.holders ?? []
    const where = holders.length > 5 ? counted(holders.length, 'node') : holders.join(', ')
    return { kind: 'done', text: `${done} on ${where}.` }
  } catch (error) {
    return { kind: 'failed', text: `${done}, but ${(error as Error).message}.` }
  }
}

function failureOf(error: Error): Outcome {
  // Compares the name, because this bundle has its own copy of the class NetworkError.
  const isOpen = error.name === 'NetworkError' || error instanceof MapTimeoutError
  const result = isOpen ? 'The change may have been saved or not' : 'Not saved'
  return { kind: 'failed', text: `${result}: ${error.message}` }
}

/** Warnings about likely mistakes in a typed value. They are heuristics, because the page does not know the programs' validators. */
function doubtsOf({ value, expiresMs, doubt }: TypedValue, previous?: MapEntry): string[] {
  const doubts = doubt === undefined ? [] : [doubt]
  if (previous === undefined) return doubts
  if (doubt === undefined && typeof value !== typeof previous.value) {
    doubts.push(
      `changes its type from ${typeof previous.value} to ${typeof value}, which programs may refuse`,
    )
  }
  if (expiresMs === undefined && previous.expiresInMs !== undefined) {
    doubts.push(`would never expire, while the present one expires in ${age(previous.expiresInMs)}`)
  }
  return doubts
}

/** Formats a value for the form as JSON, so that the string "17" stays a string when it is saved again. */
export function textOf(value: unknown): string {
  return JSON.stringify(value instanceof Uint8Array ? { base64: toBase64(value) } : value) ?? ''
}
