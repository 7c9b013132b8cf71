// The feeds that nodes hold, and the backlog of each reader.

import type { VNode } from 'preact'
import { ARCHIVE_SERVICE } from '../../../protocol/feeds/archive-lines.ts'
import type { FeedRow, ServiceRow } from '../../shared/operations.ts'
import type { PageState } from '../page-state.ts'
import { FeedDownload } from './feed-download.tsx'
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
  services,
  pageState,
}: {
  readonly rows: readonly FeedRow[]
  /** Those that this page may call. */
  readonly services: readonly ServiceRow[]
  readonly pageState: PageState
}): VNode {
  const hasArchive = (row: FeedRow): boolean =>
    services.some(
      ({ name, nodes }) =>
        name === ARCHIVE_SERVICE + row.name && nodes.some(({ uuid }) => uuid === row.uuid),
    )

  return (
    <Rows
      rows={[...rows.filter(hasArchive), ...rows.filter((row) => !hasArchive(row))]}
      find="Find a feed or a node"
      textOf={({ name, node, readers }) =>
        [name, node, ...readers.map(({ name }) => name)].join(' ')
      }
      troubleOf={troubleOfFeed}
    >
      {(row) => (
        <Feed
          key={row.uuid + row.name}
          row={row}
          hasArchive={hasArchive(row)}
          pageState={pageState}
        />
      )}
    </Rows>
  )
}

function Feed({
  row,
  hasArchive,
  pageState,
}: {
  readonly row: FeedRow
  readonly hasArchive: boolean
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
      {hasArchive && <FeedDownload row={row} pageState={pageState} />}
      {entries > 0 && <FeedEntries name={name} pageState={pageState} />}
    </li>
  )
}
