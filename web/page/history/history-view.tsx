// The History view. It is a separate bundle, with its own copy of Preact, because a first visit
// does not need it.

import { render, type VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ArchiveRange, ArchiveRow, History } from '../../shared/feeds.ts'
import { Findings } from '../outcome-view.tsx'
import type { PageState } from '../page-state.ts'
import { label, plain } from '../text-formatting.ts'
import { type DayRange, dayAt, isUpToMonth, mistakeOf, parseRange, timesOf } from './day-range.ts'
import { Downloads, linesOf } from './history-downloads.tsx'
import { HistoryPlot } from './history-plot.tsx'
import { RangePicker } from './range-picker.tsx'

/** A time that has not ended is asked for again this often. */
const REFRESH_MS = 300_000

/** The writers without a line. The choice outlives the view. */
let hidden: ReadonlySet<string> = new Set()
/**
 * Without a choice, the first logger of the feed stays, also while it restarts. The URL does not
 * get it, so that a bookmark survives a move of that logger.
 */
let firstArchive: PageState['archive']

/** Draws the view into an element, or removes it if there is no page state. */
export function draw(element: Element, pageState: PageState | undefined): void {
  render(pageState && <HistoryView pageState={pageState} />, element)
}

function HistoryView({ pageState }: { readonly pageState: PageState }): VNode {
  const archives = pageState.viewModel?.archives ?? []
  const wanted = wantedOf(pageState, archives)
  const archive = archives.find((one) => nameOf(one) === nameOf(wanted))

  const choose = (name: string): void =>
    pageState.change({ archive: archives.find((one) => nameOf(one) === name) })
  const options = archive || !wanted ? archives : [wanted, ...archives]
  const picker =
    options.length > 1 ? (
      <select
        aria-label="Archive"
        value={nameOf(wanted)}
        onChange={({ currentTarget }) => choose(currentTarget.value)}
      >
        {options.map((one) => (
          <option key={nameOf(one)} value={nameOf(one)}>
            {nameOf(one)}
          </option>
        ))}
      </select>
    ) : undefined

  return (
    <>
      <h2 class="spoken">History</h2>
      {archive ? (
        <Archive key={archive.uuid + archive.feed} {...{ pageState, archive, picker }} />
      ) : (
        <>
          {picker && <div class="choices">{picker}</div>}
          <p class="empty">{absenceOf(wanted)}</p>
        </>
      )}
    </>
  )
}

function wantedOf(pageState: PageState, archives: readonly ArchiveRow[]): PageState['archive'] {
  pageState.archive ??= archives[0] && { feed: archives[0].feed }
  const { archive } = pageState
  if (archive === undefined || archive.node !== undefined) return archive

  if (firstArchive?.feed !== archive.feed)
    firstArchive = archives.find(({ feed }) => feed === archive.feed)
  return firstArchive ?? archive
}

function absenceOf(archive: PageState['archive']): string {
  if (archive === undefined) return 'No logger serves an archive that this page may read.'
  if (archive.node === undefined) return `No logger serves the archive ${label(archive.feed)}.`
  return `The logger ${label(archive.node)} is not here.`
}

function nameOf(archive: PageState['archive']): string {
  return [archive?.feed ?? [], archive?.node ?? []]
    .flat()
    .map((name) => label(name))
    .join(' on ')
}

function Archive(props: {
  readonly pageState: PageState
  readonly archive: ArchiveRow
  readonly picker: VNode | undefined
}): VNode {
  const { pageState, archive, picker } = props
  const range = parseRange(pageState.days)
  const mistake = mistakeOf(range)
  const choose = ({ first, last }: DayRange): void =>
    pageState.change({ days: `${first}..${last}` })

  return (
    <>
      <div class="choices">
        {picker}
        <RangePicker range={range} choose={choose} />
      </div>
      {mistake === undefined ? (
        <Days {...{ pageState, archive, range, choose }} />
      ) : (
        <p class="empty warn" role="alert">
          {mistake}
        </p>
      )}
    </>
  )
}

function Days(props: {
  readonly pageState: PageState
  readonly archive: ArchiveRow
  readonly range: DayRange
  readonly choose: (range: DayRange) => void
}): VNode {
  const { pageState, archive, range, choose } = props
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions()
  const query = { feed: archive.feed, peer: archive.uuid, timeZone, ...timesOf(range) }
  const name = `${archive.feed}_${range.first}_${range.last}`
  const answer = useHistory(pageState, query, isUpToMonth(range) ? 'hour' : 'day')

  const setHidden = (writers: ReadonlySet<string>): void => {
    hidden = writers
    pageState.change({})
  }

  return (
    <div class="scroll">
      <Downloads pageState={pageState} query={query} name={name} logger={archive.node} />
      {typeof answer === 'object' ? (
        <>
          {answer.notes.length > 0 && (
            <section class="covered" aria-label="What the archive lacks">
              <Findings notes={linesOf(answer).notes} />
            </section>
          )}
          {answer.fields.map((field) => (
            <HistoryPlot
              key={field.name}
              {...{ history: answer, field, hidden, setHidden }}
              select={(fromAt, toAt) => choose({ first: dayAt(fromAt), last: dayAt(toAt) })}
            />
          ))}
          {answer.fields.length === 0 && <p class="empty">These days have no number to plot.</p>}
          <section class="covered" aria-label="What the archive has">
            <Findings details={linesOf(answer).details} />
          </section>
        </>
      ) : (
        <p class={answer ? 'empty warn sentence' : 'empty'} role={answer ? 'alert' : undefined}>
          {plain(answer ?? 'Asking the logger…')}
        </p>
      )}
    </div>
  )
}

/** The answer is undefined while it is on its way, and a string if it has failed. */
function useHistory(
  pageState: PageState,
  query: ArchiveRange,
  every: History['every'],
): History | string | undefined {
  const key = `${query.since} ${query.until}`
  const [last, setLast] = useState<{ key: string; answer: History | string }>()
  const now = Date.now()
  const round = query.until > now ? Math.floor(now / REFRESH_MS) : 0

  useEffect(() => {
    let isWanted = true
    pageState.requestNow<History>({ feedHistory: { ...query, every } }).then(
      (answer) => {
        if (isWanted) setLast({ key, answer })
      },
      ({ message }) => isWanted && setLast({ key, answer: message }),
    )
    return () => {
      isWanted = false
    }
  }, [key, round, pageState.isConnected])

  return last?.key === key ? last.answer : undefined
}
