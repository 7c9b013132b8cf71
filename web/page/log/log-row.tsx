// One row of the log, which opens to show the whole record.

import type { VNode } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { formatCompactAge } from '../../../src/base/durations.ts'
import type { LogRow } from '../../shared/log.ts'
import { partsOf, summaryOf } from '../../shared/log-fields.ts'
import { dayTime, label, plain } from '../text-formatting.ts'

const LINE_LENGTH_MAX = 400
/** Longer than any record, so nothing is truncated. */
const WHOLE_LENGTH = 100_000
/** The lines of a stack that are not those of the program. */
const FOREIGN_FRAME = /^\s+at .*(node:|node_modules)/

interface RowProps {
  readonly row: LogRow
  readonly clockOffsetMs: number
  /** Finds the words of the search. */
  readonly pattern: RegExp | undefined
  readonly isTabStop: boolean
  readonly chooseNode: (name: string) => void
}

export function Row(props: RowProps): VNode {
  const { row, clockOffsetMs, pattern, isTabStop } = props
  const [isOpen, setOpen] = useState(false)

  // Memoized, because the page renders five times a second and most rows do not change.
  return useMemo(() => {
    const { id, level, event, text } = row
    const at = row.at + clockOffsetMs
    const isNote = event === 'gap' || level === 'restart'
    const line = (whole: string): VNode => (
      <Highlighted text={plain(whole, LINE_LENGTH_MAX)} pattern={pattern} />
    )

    return (
      <li class={isNote ? `note ${event}` : level} data-id={id}>
        <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
          <summary tabIndex={isTabStop ? 0 : -1}>
            <time>
              {dayTime(at)}
              <span>{new Date(at).toJSON()?.slice(-5, -1)}</span>
            </time>{' '}
            <span class="level">{isNote ? event : level}</span>{' '}
            <bdi class="node">{label(row.node, 24)}</bdi>{' '}
            <span class="gist">
              {!isNote && event !== 'text' && <b class={`event is-${event}`}>{event}</b>}{' '}
              {line(text)} <span class="brief">{line(summaryOf(row.fields, text))}</span>
            </span>
          </summary>
          {isOpen && <RecordDetails {...props} />}
        </details>
      </li>
    )
  }, [row, clockOffsetMs, pattern, isTabStop, isOpen])
}

function RecordDetails({ row, pattern, chooseNode }: RowProps): VNode {
  const { node, address, text, behindSeconds } = row
  const { values, stacks } = partsOf(row.fields)
  const whole = (all: string): VNode => (
    <Highlighted text={plain(all, WHOLE_LENGTH)} pattern={pattern} />
  )

  const element = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => element.current?.parentElement?.scrollIntoView({ block: 'nearest' }), [])

  return (
    <div class="whole" ref={element}>
      {text !== '' && <p>{whole(text)}</p>}
      {stacks.map((stack, place) => (
        <pre key={place}>
          {stack.split('\n').map((line, index) => (
            <span key={index} class={FOREIGN_FRAME.test(line) ? 'brief' : undefined}>
              {whole(line)}
            </span>
          ))}
        </pre>
      ))}
      {values.length > 0 && (
        <dl>
          {values.map(([name, value]) => (
            <div key={name}>
              <dt>{whole(name)}</dt>
              <dd>{whole(value)}</dd>
            </div>
          ))}
        </dl>
      )}
      <footer>
        <button type="button" onClick={() => chooseNode(node)}>
          Only <bdi>{label(node)}</bdi>
        </button>
        <small>
          From {plain(address)}
          {behindSeconds !== 0 &&
            `, whose clock was ${formatCompactAge(1_000 * Math.abs(behindSeconds))} ${behindSeconds > 0 ? 'behind' : 'ahead'}`}
        </small>
      </footer>
    </div>
  )
}

function Highlighted({
  text,
  pattern,
}: Pick<RowProps, 'pattern'> & { readonly text: string }): VNode {
  const pieces = pattern === undefined ? [text] : text.split(pattern)
  return (
    <bdi>
      {pieces.map((piece, index) => (index % 2 ? <mark key={index}>{piece}</mark> : piece))}
    </bdi>
  )
}
