// Downloads the chosen days of an archive, and says what the file has.

import type { VNode } from 'preact'
import type { ArchiveRange } from '../../shared/feeds.ts'
import type { Findings } from '../../shared/operations.ts'
import { beginDownload } from '../download.ts'
import { absentOf } from '../operations/call-failures.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import type { Report } from '../outcomes.ts'
import type { PageState } from '../page-state.ts'
import { Icon } from '../shared-components.tsx'
import { dayTime, plain } from '../text-formatting.ts'

const DOWNLOADING = 'Downloading…'
/** A time as an export writes it. One without an offset is in the zone of the browser. */
const EXACT_TIME = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[\d.]+[+-]\d\d:\d\d)?/g

export function Downloads(props: {
  readonly pageState: PageState
  readonly query: ArchiveRange
  /** The name of the file, without its extension. */
  readonly name: string
  /** The name of the node that has the archive. */
  readonly logger: string
}): VNode {
  const { pageState, query, name, logger } = props
  const { outcomes } = pageState
  const id = `archive ${logger} ${query.feed}`

  const download = async (extension: 'xlsx' | 'csv'): Promise<void> => {
    // Each export takes memory of the logger, and a long one invites further taps.
    if (outcomes.get(id)?.text === DOWNLOADING) return
    const file = `${name}.${extension}`
    const report = (outcome: Report): void => outcomes.set(id, file, outcome)
    report({ text: DOWNLOADING })

    let failure = 'Nothing was downloaded:'
    try {
      const feedExport = { ...query, file, titles: true }
      const { ended } = await beginDownload(pageState, { feedExport })
      failure = 'The download has failed:'
      const { isWhole, ...findings } = await ended
      const success = `Downloaded ${file}${findings.notes.length === 0 ? ':' : '. Check the file:'}`
      const result = isWhole ? { text: success } : { text: failure, hasFailed: true }
      report({ ...result, ...linesOf(findings), absent: isWhole ? undefined : logger })
    } catch (error) {
      const notes = [(error as Error).message]
      report({ text: failure, hasFailed: true, notes, absent: absentOf(error as Error, logger) })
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
      <OutcomePlace pageState={pageState} id={id} />
    </section>
  )
}

/** The findings, with their times as the page writes them. */
export function linesOf({ notes, coverage }: Findings): Record<'notes' | 'details', string[]> {
  return { notes: notes.map(withDayTimes), details: coverage.map(withDayTimes) }
}

function withDayTimes(text: string): string {
  return text.replace(EXACT_TIME, (time) => dayTime(Date.parse(time.replace(' ', 'T'))))
}
