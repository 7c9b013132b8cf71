// One key in the list of a map.

import type { ComponentChildren, VNode } from 'preact'
import { formatCompactAge } from '../../../src/base/durations.ts'
import { hasSecret, MASK } from '../../shared/secrets.ts'
import { fill, formatValue, hasMistake } from '../fields/field-texts.ts'
import { ShowSecret } from '../fields/show-secret.tsx'
import { counted, dayTime, label, plain } from '../text-formatting.ts'
import { Name } from './list-components.tsx'
import { type Editor, type Row, textOf } from './map-editor.ts'
import type { DeclaredSettings } from './map-settings.ts'

const SHOWN_LENGTH_MAX = 200

/** What all rows of a map share. */
export interface RowSurroundings {
  readonly settings: DeclaredSettings
  readonly actions: Editor | undefined
  /** The keys whose values a holder ignores. */
  readonly refused: readonly string[]
  /** The key whose secrets are shown. */
  readonly shownKey: string | undefined
  readonly toggleSecret: (key: string) => void
}

interface RowProps extends RowSurroundings {
  readonly row: Row
  readonly isStranded?: boolean
  /** Whether a tab lacks the right to write the key. */
  readonly isForbidden?: boolean
  /** For an entry of a conflict. Its value is shown whole, because no form has it. */
  readonly side?: 'kept' | 'lost'
  readonly children?: ComponentChildren
}

export function MapRow(props: RowProps): VNode {
  const { row, settings, actions, isStranded, isForbidden, side } = props
  const { key, value, writer, writtenAt = 0, expiresInMs } = row
  const title = settings.titleOf(key)
  const name = title === key ? label(key) : `${label(key)}: ${label(title)}`
  const unset = value === undefined ? 'not set' : 'not set, so this default applies'

  return (
    <li class="spread">
      <div>
        <b>
          <Name of={title} />
        </b>{' '}
        {value !== undefined && <Value {...props} />}
        {value === undefined && side && 'deleted'}
        <p>
          {isStranded && <span class="failure">stranded · </span>}
          {side === 'kept' && 'has won · '}
          {side === 'lost' && <span class="failure">lost · </span>}
          {title !== key && (
            <>
              <Name of={key} /> ·{' '}
            </>
          )}
          {writer === undefined ? (
            unset
          ) : (
            <>
              <Name of={writer} /> · {dayTime(writtenAt)}
            </>
          )}
          {actions && isForbidden && ' · this page lacks the right to write it'}
          {expiresInMs !== undefined && ` · expires in ${formatCompactAge(expiresInMs)}`}
        </p>
      </div>
      {actions && (
        <span class="tags">
          {value !== undefined && settings.mayShow(key) && (
            <ShowSecret
              title={name}
              isShown={key === props.shownKey}
              toggle={() => props.toggleSecret(key)}
            />
          )}
          {!side && (
            <button
              type="button"
              aria-label={`Change ${name}`}
              disabled={isForbidden}
              onClick={() => actions.take(row)}
            >
              Change
            </button>
          )}
          {writer !== undefined && !side && (
            <button
              type="button"
              aria-label={`Delete ${name}`}
              disabled={isForbidden}
              onClick={() => actions.remove(key)}
            >
              Delete
            </button>
          )}
        </span>
      )}
      {props.children}
    </li>
  )
}

function Value({ row: { key, value, writer }, settings, refused, side }: RowProps): VNode {
  const field = settings.get(key)?.field ?? { kind: 'other' }
  const words = formatValue(field, value) ?? (hasSecret(field) ? MASK : undefined)
  const json = value instanceof Uint8Array ? counted(value.length, 'byte') : textOf(value)
  const text = <bdi>{plain(words ?? json, side ? Infinity : SHOWN_LENGTH_MAX)}</bdi>
  const isInvalid =
    writer !== undefined && (refused.includes(key) || hasMistake(fill(field, new Map(), value)))
  return (
    <>
      {words === undefined ? <code>{text}</code> : text}
      {isInvalid && <p class="failure">A program does not allow this value.</p>}
    </>
  )
}
