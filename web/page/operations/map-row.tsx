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

interface RowProps {
  readonly row: Row
  readonly settings: DeclaredSettings
  readonly actions: Editor | undefined
  /** The keys whose values a holder ignores. */
  readonly refused: readonly string[]
  /** The key whose secrets are shown. */
  readonly shownKey: string | undefined
  readonly toggleSecret: (key: string) => void
  readonly isStranded?: boolean
  /** Whether the entry has lost a conflict. Its value is shown whole, because no form has it. */
  readonly isLost?: boolean
  readonly children?: ComponentChildren
}

export function MapRow(props: RowProps): VNode {
  const { row, settings, actions, isStranded, isLost } = props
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
        {value === undefined && isLost && 'deleted'}
        <p>
          {isStranded && <span class="failure">stranded · </span>}
          {isLost && <span class="failure">lost · </span>}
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
          {!isLost && (
            <button type="button" aria-label={`Change ${name}`} onClick={() => actions.take(row)}>
              Change
            </button>
          )}
          {writer !== undefined && !isLost && (
            <button type="button" aria-label={`Delete ${name}`} onClick={() => actions.remove(key)}>
              Delete
            </button>
          )}
        </span>
      )}
      {props.children}
    </li>
  )
}

function Value({ row: { key, value, writer }, settings, refused, isLost }: RowProps): VNode {
  const field = settings.get(key)?.field ?? { kind: 'other' }
  const words = formatValue(field, value) ?? (hasSecret(field) ? MASK : undefined)
  const json = value instanceof Uint8Array ? counted(value.length, 'byte') : textOf(value)
  const text = <bdi>{plain(words ?? json, isLost ? Infinity : SHOWN_LENGTH_MAX)}</bdi>
  const isInvalid =
    writer !== undefined && (refused.includes(key) || hasMistake(fill(field, new Map(), value)))
  return (
    <>
      {words === undefined ? <code>{text}</code> : text}
      {isInvalid && <p class="failure">A program does not allow this value.</p>}
    </>
  )
}
