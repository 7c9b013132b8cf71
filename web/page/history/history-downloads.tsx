// Downloads the chosen days of an archive, and says what the file has.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { ArchiveRange } from '../../shared/feeds.ts'
import type { Findings } from '../../shared/operations.ts'
import { beginDownload } from '../download.ts'
import type { PageState } from '../page-state.ts'
import { Icon } from '../shared-components.tsx'
import { plain } from '../text-formatting.ts'

const DOWNLOADING = 'Downloading…'

type Outcome = Partial<Findings> & { readonly status: string }

export function Downloads(props: {
  readonly pageState: PageState
  readonly query: ArchiveRange
  /** The name of the file, without its extension. */
  readonly name: string
}): VNode {
  const { pageState, query, name } = props
  const [{ status, ...findings }, setOutcome] = useState<Outcome>({ status: '' })

  const download = async (extension: 'xlsx' | 'csv'): Promise<void> => {
    // Each export takes memory of the logger, and a long one invites further taps.
    if (status === DOWNLOADING) return
    setOutcome({ status: DOWNLOADING })
    try {
      const feedExport = { ...query, file: `${name}.${extension}`, titles: true }
      const { ended } = await beginDownload(pageState, { feedExport })
      const { isWhole, ...found } = await ended
      const result = found.notes.length === 0 ? 'Downloaded:' : 'Downloaded. Check the file:'
      setOutcome({ status: isWhole ? result : 'The download has failed:', ...found })
    } catch (error) {
      setOutcome({ status: 'Nothing was downloaded:', notes: [(error as Error).message] })
    }
  }

  return (
    <section class="downloads" aria-label={`Download ${plain(query.feed)}`}>
      <button type="button" class="primary" onClick={() => download('xlsx')}>
        <Icon name="download" />
        Download workbook
      </button>
      <button type="button" onClick={() => download('csv')}>
        Download CSV
      </button>
      <div role="status">
        {status}
        <FindingList {...findings} />
      </div>
    </section>
  )
}

export function FindingList({ notes = [], coverage = [] }: Partial<Findings>): VNode | null {
  if (notes.length + coverage.length === 0) return null
  return (
    <ul class="findings">
      {notes.map((text) => (
        <li key={text} class="warn">
          {plain(text)}
        </li>
      ))}
      {coverage.map((text) => (
        <li key={text}>{plain(text)}</li>
      ))}
    </ul>
  )
}
