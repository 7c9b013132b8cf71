// The latest entries of a feed, fetched when a user asks for them.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { FeedTail } from '../../shared/feeds.ts'
import type { PageState } from '../page-state.ts'
import { dayTime, label, plain } from '../text-formatting.ts'
import { Name } from './list-components.tsx'

export function FeedEntries(props: {
  readonly name: string
  readonly pageState: PageState
}): VNode {
  const [tail, setTail] = useState<FeedTail>()
  const refresh = (): void => {
    setTail(undefined)
    props.pageState
      .request<FeedTail>({ feedTail: props.name })
      .then(setTail, ({ message }: Error) => setTail({ entries: [], warnings: [message] }))
  }

  const { entries = [], warnings = [] } = tail ?? {}
  const summary = entries.length > 0 ? 'From all writers, the latest first.' : 'No entries to show.'
  return (
    <details class="feed-entries" onToggle={({ currentTarget }) => currentTarget.open && refresh()}>
      <summary>Latest entries</summary>
      <div class="spread">
        <p role="status">{tail ? summary : 'Looking…'}</p>
        <button type="button" onClick={refresh}>
          Refresh
        </button>
      </div>
      {warnings.map((warning) => (
        <p key={warning} class="failure sentence">
          {plain(warning)}
        </p>
      ))}
      {entries.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: Safari scrolls only what has the focus.
        <ol class="result" tabIndex={0}>
          {entries.map(({ id, writer, to, writtenAt, value }) => (
            <li key={id} class="shown">
              <small>
                {dayTime(writtenAt)} · <Name of={writer} />
                {to !== undefined && ` to ${label(to)}`}
              </small>
              <pre>{plain(value.text)}</pre>
            </li>
          ))}
        </ol>
      )}
    </details>
  )
}
