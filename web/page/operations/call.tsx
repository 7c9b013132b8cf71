// One call, with its result or its error.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { PageState } from '../page-state.ts'
import { clockTime, counted, plain } from '../text-formatting.ts'
import { isOpen, type LoggedCall } from './call-log.ts'
import { Name, Tag } from './list-components.tsx'
import { isOverdue, UNREACHABLE } from './start-deadline.ts'

export function Call(props: {
  readonly call: LoggedCall
  readonly pageState: PageState
  readonly onCancel: () => void
}): VNode {
  const { call, pageState } = props
  const { request, nodeName, at, state, values, valueCount, error } = call
  const card = useRef<HTMLLIElement>(null)
  const isWaiting = state === 'waiting'

  // Scrolls the answer to the latest call into view, because on a phone it would appear off screen
  // below the form.
  const hasWaited = useRef(isWaiting)
  useLayoutEffect(() => {
    if (isWaiting || !hasWaited.current || card.current?.previousSibling) return
    card.current?.scrollIntoView({ block: 'nearest' })
  }, [isWaiting])

  const kind =
    state === 'failed' ? 'bad' : state === 'lost' || state === 'cancelled' ? 'warn' : undefined
  const notes = {
    waiting: isOverdue(pageState, call.startBy) ? UNREACHABLE : '',
    streaming: `${counted(valueCount, 'value')}, the latest first`,
    ended: `${counted(valueCount, 'value')}, the latest first`,
    done: valueCount === 0 ? 'The method returned nothing.' : '',
    failed: '',
    cancelled: 'The method may have run, wholly or in part.',
    lost: 'The connection to the server was lost. The method may have run or not.',
  }

  return (
    <li ref={card} class={kind}>
      <div class="spread">
        <code>
          <Name of={`${request.service}.${request.method}`} />(
          <bdi>{plain(call.shownArgs.join(', '), 200)}</bdi>)
        </code>
        <span role="status">
          <Tag kind={state === 'done' ? 'good' : kind}>{state}</Tag>
        </span>
      </div>
      <div class="spread">
        <small>
          {nodeName === undefined ? 'Any node' : <Name of={nodeName} />} · {clockTime(at)}
          {state === 'waiting' && ` · ${Math.max(0, Math.floor((Date.now() - at) / 1_000))} s`}
        </small>
        {isOpen(call) && (
          <button type="button" onClick={props.onCancel}>
            {state === 'waiting' ? 'Cancel' : 'Stop'}
          </button>
        )}
      </div>
      {notes[state] !== '' && <p>{notes[state]}</p>}
      {error !== undefined && (
        <p role="alert" class="failure">
          {plain(error, 2_000)}
        </p>
      )}
      {values.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keys scroll it in Safari.
        <div class="result" tabIndex={0}>
          {values.map(({ text, note }, index) => (
            <div key={valueCount - index} class="shown">
              {note !== undefined && <small>{note}</small>}
              <pre>{plain(text, text.length)}</pre>
            </div>
          ))}
        </div>
      )}
    </li>
  )
}
