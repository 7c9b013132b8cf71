// Downloads some days of a logger's archive as CSV.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { parseDate, TimeFormat } from '../../../src/base/times.ts'
import type { ExportQuery } from '../../shared/feeds.ts'
import { DOWNLOAD_PATH, type FeedRow } from '../../shared/operations.ts'
import type { PageState } from '../page-state.ts'
import { plain } from '../text-formatting.ts'

interface Outcome {
  readonly status: string
  readonly notes?: readonly string[]
}

export function FeedDownload({
  row,
  pageState,
}: {
  readonly row: FeedRow
  readonly pageState: PageState
}): VNode {
  const today = new TimeFormat().format(Date.now()).slice(0, 10)
  const [first, setFirst] = useState(`${today.slice(0, 8)}01`)
  const [last, setLast] = useState(today)
  const [{ status, notes = [] }, setOutcome] = useState<Outcome>({ status: '' })

  const download = async (event: Event): Promise<void> => {
    event.preventDefault()
    setOutcome({ status: 'Downloading…' })
    try {
      const ticket = await pageState.request<string>({ feedExport: queryOf(row, first, last) })
      Object.assign(document.createElement('a'), {
        href: DOWNLOAD_PATH + ticket,
        download: '',
      }).click()
      const notes = await pageState.request<string[]>({ exportNotes: ticket })
      setOutcome({
        status: notes.length === 0 ? 'Downloaded, without gaps.' : 'Check the file:',
        notes,
      })
    } catch (error) {
      setOutcome({ status: 'The download has failed:', notes: [(error as Error).message] })
    }
  }

  return (
    <form class="feed-download" aria-label={`Download ${plain(row.name)}`} onSubmit={download}>
      <label>
        First day
        <input
          type="date"
          required
          value={first}
          onInput={({ currentTarget }) => setFirst(currentTarget.value)}
        />
      </label>
      <label>
        Last day
        <input
          type="date"
          required
          min={first}
          value={last}
          onInput={({ currentTarget }) => setLast(currentTarget.value)}
        />
      </label>
      <button type="submit">Download CSV</button>
      <div role="status">
        {status}
        {notes.map((note) => (
          <p key={note} class="failure sentence">
            {plain(note)}
          </p>
        ))}
      </div>
    </form>
  )
}

function queryOf({ name, uuid }: FeedRow, first: string, last: string): ExportQuery {
  return {
    feed: name,
    peer: uuid,
    since: Number(parseDate(first)),
    until: Number(parseDate(`${last}T24:00`)),
    timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    file: `${name}_${first}_${last}.csv`,
  }
}
