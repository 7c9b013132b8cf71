// The feeds that nodes hold, and the backlog of each reader.

import type { VNode } from 'preact'
import type { ArchiveRow } from '../../shared/feeds.ts'
import type { FeedRow } from '../../shared/operations.ts'
import type { PageState } from '../page-state.ts'
import { FeedEntries } from './feed-entries.tsx'
import { Name, numberOf, Rows, sizeOf, Tag, type Trouble } from './list-components.tsx'

type Reader = FeedRow['readers'][number]

/** A present reader clears a shorter backlog quickly, so only a longer one is a warning. */
const LONG_BACKLOG = 1_000
/**
 * A backlog above this fraction of a feed's capacity is an error, because a full feed deletes its
 * oldest entries.
 */
const NEARLY_FULL = 0.8

export function troubleOfFeed(row: FeedRow): Trouble {
  const troubles = row.readers.map((reader) => troubleOfReader(reader, row))
  return troubles.includes('bad') ? 'bad' : troubles.find(Boolean)
}

function troubleOfReader({ backlog, isPresent }: Reader, feed: FeedRow): Trouble {
  if (backlog === 0) return undefined
  if ((feed.bytes * backlog) / feed.entries > NEARLY_FULL * feed.bytesMax) return 'bad'
  return !isPresent || backlog >= LONG_BACKLOG ? 'warn' : undefined
}

export function Feeds({
  rows,
  pageState,
}: {
  readonly rows: readonly FeedRow[]
  readonly pageState: PageState
}): VNode {
  const archives = (pageState.hasHistory && pageState.viewModel?.archives) || []
  const archiveOf = (row: FeedRow): ArchiveRow | undefined =>
    archives.find(({ feed, uuid }) => feed === row.name && uuid === row.uuid)

  return (
    <Rows
      rows={[...rows.filter(archiveOf), ...rows.filter((row) => !archiveOf(row))]}
      find="Find a feed or a node"
      textOf={({ name, node, readers }) =>
        [name, node, ...readers.map(({ name }) => name)].join(' ')
      }
      troubleOf={troubleOfFeed}
    >
      {(row) => (
        <Feed key={row.uuid + row.name} row={row} archive={archiveOf(row)} pageState={pageState} />
      )}
    </Rows>
  )
}

function Feed({
  row,
  archive,
  pageState,
}: {
  readonly row: FeedRow
  readonly archive: ArchiveRow | undefined
  readonly pageState: PageState
}): VNode {
  const { name, node, roles, entries, bytes, bytesMax, readers } = row
  const trouble = troubleOfFeed(row)
  const size = `${numberOf(entries)} ${entries === 1 ? 'entry' : 'entries'}, ${sizeOf(bytes)} of ${sizeOf(bytesMax)}`

  return (
    <li class={trouble}>
      <div class="spread">
        <span>
          <b>
            <Name of={name} />
          </b>{' '}
          on <Name of={node} />
        </span>
        <small>
          {[roles.join(', '), entries > 0 && size].filter(Boolean).join(' · ') || 'no entries yet'}
        </small>
      </div>
      {readers.map((reader, index) => (
        <p key={index} class="spread">
          <span>
            Reader <Name of={reader.name} />
            {!reader.isPresent && ' is absent'}
          </span>
          <Tag kind={reader.backlog === 0 ? 'good' : troubleOfReader(reader, row)}>
            {reader.backlog === 0 ? 'no backlog' : `backlog of ${numberOf(reader.backlog)}`}
          </Tag>
        </p>
      ))}
      {readers.length === 0 && entries > 0 && <p>No reader has come yet.</p>}
      {trouble === 'bad' && (
        <p class="problem">The backlog nearly fills the feed, which then deletes unread entries.</p>
      )}
      {archive && (
        <button
          type="button"
          class="feed-history"
          onClick={() => pageState.change({ pane: 'history', archive })}
        >
          Plots and downloads
        </button>
      )}
      {entries > 0 && <FeedEntries name={name} pageState={pageState} />}
    </li>
  )
}
