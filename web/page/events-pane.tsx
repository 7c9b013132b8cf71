// The list of events, the latest first.

import type { VNode } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { ViewEvent } from '../shared/view-model.ts'
import { IconButton, type PaneProps, Scroller } from './shared-components.tsx'
import { clockTime, label, plain, runTime } from './text-formatting.ts'

export function EventsPane({ pageState, viewModel }: PaneProps): VNode {
  const [held, setHeld] = useState<readonly ViewEvent[]>()
  const { withMessages, node, group } = pageState
  useLayoutEffect(() => setHeld(undefined), [node, group])

  const events = (held ?? viewModel.events).filter((event) => {
    if (event.kind !== 'message') return true
    // Value events, the only messages without a receiver, are hidden unless a node is chosen. A few
    // sensors would flood the list.
    const isValue = !viewModel.run && (event.group ?? event.peer) === undefined
    return withMessages && (!isValue || node !== undefined)
  })

  const subject =
    node === undefined ? group : (viewModel.nodes.find(({ id }) => id === node)?.name ?? 'one node')
  const [latest] = events

  return (
    <section class="events" aria-label="Events">
      <div class="title">
        <h2>{subject === undefined ? 'What happens' : `Only ${label(subject, 20)}`}</h2>
        {subject !== undefined && (
          <IconButton
            name="close"
            title="Show all events"
            onClick={() => pageState.change({ node: undefined, group: undefined })}
          />
        )}
        <label>
          <input
            type="checkbox"
            checked={withMessages}
            onChange={() => pageState.change({ withMessages: !withMessages })}
          />
          Messages
        </label>
        {!viewModel.run && (
          <IconButton
            name={held ? 'play' : 'pause'}
            title={held ? 'Show new events' : 'Hold the list'}
            onClick={() => setHeld(held ? undefined : viewModel.events)}
          />
        )}
      </div>
      <p class="spoken" aria-live="polite">
        {!pageState.isPlaying && latest && `${latest.who ?? ''} ${latest.text}`}
      </p>
      <Scroller name="Latest events">
        <ol>
          {events.map(({ id, at, kind, who, text, quote }) => (
            <li key={id} class={kind}>
              <time>{viewModel.run ? runTime(at) : clockTime(at)}</time>
              <p>
                {who !== undefined && <bdi>{label(who, 40)}</bdi>} {plain(text)}{' '}
                {quote !== undefined && <q dir="auto">{plain(quote)}</q>}
              </p>
            </li>
          ))}
        </ol>
        {latest === undefined && <p class="empty">Nothing has happened yet.</p>}
      </Scroller>
    </section>
  )
}
