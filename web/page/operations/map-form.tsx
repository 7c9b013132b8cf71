// The form with which a user changes the keys of a map.

import type { VNode } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { FieldInputs } from '../fields/field-inputs.tsx'
import { plain } from '../text-formatting.ts'
import type { Editor } from './map-editor.ts'
import type { DeclaredSettings } from './map-settings.ts'
import { Literal } from './services.tsx'

interface FormProps {
  readonly map: string
  readonly editor: Editor
  readonly settings: DeclaredSettings
  /** Whether the form stands in the row of its key, and not below the list. */
  readonly isInRow?: boolean
  /** Whether a tab lacks the right to write the key. */
  readonly isForbidden: boolean
}

export function EntryForm(props: FormProps): VNode {
  const { draft, filled, outcome, others, save, clear } = props.editor
  const form = useRef<HTMLFormElement>(null)

  // On a phone, the result may be off screen below a long list.
  useEffect(() => {
    if (outcome !== undefined) form.current?.lastElementChild?.scrollIntoView({ block: 'nearest' })
  }, [outcome?.text])

  useLayoutEffect(() => {
    const value = '.form-field [aria-describedby], [aria-label=Value]'
    // A search can move the form, and must keep the focus.
    if (draft.taken === undefined || document.activeElement?.matches('[type=search]')) return
    form.current?.querySelector<HTMLElement>(value)?.focus()
  }, [draft.taken])

  const close = (): void => {
    form.current?.closest('li')?.querySelector('button')?.focus()
    clear()
  }

  const hasFailed = isFailure(outcome)
  return (
    <form ref={form} class="entry-form" onSubmit={save}>
      <Fields {...props} hasFailed={hasFailed} />
      {props.isForbidden && <p>This page lacks the right to write this key.</p>}
      {others.map(({ key, outcome }) => (
        <p key={key} role="alert" class={isFailure(outcome) ? 'failure' : ''}>
          {plain(`${props.settings.titleOf(key)}: ${outcome.text}`)}
        </p>
      ))}
      <p role="status" class={hasFailed ? 'failure' : ''}>
        {plain(outcome?.text ?? '')}
      </p>
      <div class="tags">
        <button
          type="submit"
          class="primary"
          disabled={props.isForbidden || draft.key === '' || (!filled && draft.text === '')}
        >
          {outcome?.kind === 'doubt' ? 'Save anyway' : 'Save'}
        </button>
        {draft.taken && (
          <button type="button" onClick={close}>
            Close
          </button>
        )}
      </div>
    </form>
  )
}

function isFailure(outcome: Editor['outcome']): boolean {
  return outcome?.kind === 'failed' || outcome?.kind === 'doubt'
}

function Fields(props: FormProps & { readonly hasFailed: boolean }): VNode {
  const { map, settings, isInRow, hasFailed } = props
  const { draft, key, filled, edit } = props.editor

  // The keys of a pattern, such as cards, often expire. A single setting rarely does.
  const hasExpiry =
    !isInRow || draft.taken?.expiresInMs !== undefined || !settings.keys.includes(key)
  const isMultiline = [settings.get(key)?.default, draft.taken?.value].some(
    (value) => typeof value === 'string' && value.includes('\n'),
  )
  const example = plain(settings.patterns[0] ?? 'card/*', 60).replaceAll('*', '17')

  return (
    <>
      <div class="choices">
        {!isInRow && (
          <Field name="Key" value={draft.key} example={example} onInput={(key) => edit({ key })} />
        )}
        {hasExpiry && (
          <Field
            name="Expires"
            value={draft.expires}
            example="Never, or such as 24h"
            onInput={(expires) => edit({ expires, isExpiryTaken: false })}
          />
        )}
        {!filled && (
          <Field
            name="Value"
            value={draft.text}
            example="JSON or text"
            onInput={(text) => edit({ text })}
          />
        )}
      </div>
      {filled && (
        <FieldInputs
          id={`setting/${map.replaceAll(' ', '*')}/value`}
          name="Value"
          filled={filled}
          isMultiline={isMultiline}
          showsMistakes={hasFailed}
          onEdit={(name, text) => edit({ edits: new Map(draft.edits).set(name, text) })}
        />
      )}
    </>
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
