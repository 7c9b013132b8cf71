// The offers of files, their members, and their downloads. It is a part of the script for calls.

import { render, type VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type {
  MemberRow,
  OfferFiles,
  OfferKey,
  OfferMembers,
  OfferRow,
} from '../../shared/operations.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import type { FailedUpdate } from '../../shared/view-model.ts'
import { beginDownload } from '../download.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import type { PageState } from '../page-state.ts'
import { Icon, type PaneProps } from '../shared-components.tsx'
import { counted, label, plain } from '../text-formatting.ts'
import { absentOf } from './call-failures.ts'
import { Name, numberOf, Rows, Search, sizeOf, Tag } from './list-components.tsx'
import { STATES, troubleOfOffer, troubleOfState, withdrawnOf } from './offer-troubles.ts'
import { type CallerProps, rowsOf } from './operations-state.ts'

/** A longer list of files gets a search field. */
const SHORT_LIST = 10
/** A second tap within this time begins no second download. */
const DOUBLE_TAP_MS = 1_500

type OfferProps = CallerProps & { readonly row: OfferRow }

/** Draws the offers into an element, or removes them if there are no props. */
export function drawOffers(element: Element, props: CallerProps | undefined): void {
  render(props && <Offers {...props} />, element)
}

function Offers(props: CallerProps): VNode {
  const rows = rowsOf(props.operator.overview?.offers)
  const textOf = ({ name, from, group }: OfferRow): string => `${name} ${from} ${group}`
  return (
    <>
      <ul class="cards">
        {withdrawnOf(props.viewModel, rows).map((failures) => (
          <WithdrawnOffer key={failures[0]?.id} {...props} failures={failures} />
        ))}
      </ul>
      {rows.length > 0 && (
        <Rows rows={rows} find="Find an offer" textOf={textOf} troubleOf={troubleOfOffer}>
          {(row) => <Offer key={textOf(row)} {...props} row={row} />}
        </Rows>
      )}
    </>
  )
}

/** A version that has failed, and whose publisher has left. */
function WithdrawnOffer(
  props: Pick<PaneProps, 'viewModel'> & { readonly failures: readonly FailedUpdate[] },
): VNode {
  const { viewModel, failures } = props
  const { name, id } = failures[0]!
  const members = failures.map(({ node, reason }) => {
    const name = viewModel.nodes.find(({ id }) => id === node)?.name ?? ''
    return { name, state: 'failed', percent: 0, reason } as const
  })
  return (
    <li class="bad">
      <div class="spread">
        <b>
          <Name of={name} />
        </b>
        <Tag kind="bad">{failures.length} failed</Tag>
      </div>
      <p>Version {id.slice(0, 8)} is not offered any more.</p>
      <MemberList members={members} />
    </li>
  )
}

function Offer(props: OfferProps): VNode {
  const { id, name, from, group, files, bytes, counts } = props.row
  const [isOpen, setOpen] = useState(false)

  return (
    <li class={troubleOfOffer(props.row)}>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <span class="spread">
            <b>
              <Name of={name} />
            </b>
            <small>
              {numberOf(files)} {files === 1 ? 'file' : 'files'}, {sizeOf(bytes)}
            </small>
          </span>
          <span class="spread">
            <small>
              From <Name of={from} /> for <Name of={group} /> · version {id.slice(0, 8)}
            </small>
            <span class="tags">
              {counts.map(([state, count]) => (
                <Tag key={state} kind={STATES[state][1]}>
                  {count} {STATES[state][0]}
                </Tag>
              ))}
            </span>
          </span>
        </summary>
        {isOpen && <Files {...props} />}
        {isOpen && counts.length > 0 && <Members {...props} />}
      </details>
    </li>
  )
}

/**
 * Includes the name and the publisher, so that the server still finds the offer after it got a new
 * version.
 */
function keyOf({ id, group, name, from }: OfferRow): OfferKey {
  return { id, group, name, from }
}

/**
 * Sends a command, and returns its latest reply. The command is sent again whenever `command` or
 * `round` changes.
 */
function useReply<Reply>(
  pageState: PageState,
  command: TabLine,
  round: number,
): Reply | Error | undefined {
  const [reply, setReply] = useState<Reply | Error>()
  useEffect(() => {
    let isWanted = true
    const take = (given: Reply | Error): unknown => isWanted && setReply(given)
    pageState.request<Reply>(command).then(take, take)
    return () => {
      isWanted = false
    }
  }, [JSON.stringify(command), round])
  return reply
}

function idOf({ name, from }: OfferProps['row']): string {
  return `offer ${from} ${name}`
}

function Files({ pageState, viewModel, row }: OfferProps): VNode {
  const offer = keyOf(row)
  const [search, setSearch] = useState('')
  const [attempt, setAttempt] = useState(0)
  const [begun] = useState(new Set<string | undefined>())
  const listed = useReply<OfferFiles>(pageState, { offerFiles: offer, search }, attempt)

  const download = async (file?: string): Promise<void> => {
    if (begun.has(file)) return
    begun.add(file)
    pageState.outcomes.dismiss(idOf(row))
    const fail = (reason: string, absent: string | undefined): void => {
      const text = `${file ?? row.name} has failed: ${reason}`
      pageState.outcomes.set(idOf(row), `${row.name} from ${row.from}`, {
        text,
        hasFailed: true,
        absent,
      })
    }
    const handleError = (error: Error): void => fail(error.message, absentOf(error, row.from))

    const { timeZone } = Intl.DateTimeFormat().resolvedOptions()
    await beginDownload(pageState, { download: offer, file, timeZone }).then(({ ended }) => {
      ended.then(({ isWhole, notes }) => isWhole || fail(notes.join('; '), row.from), handleError)
    }, handleError)
    setTimeout(() => begun.delete(file), DOUBLE_TAP_MS)
  }

  if (listed === undefined) return <p>Asking for the list of files…</p>
  if (listed instanceof Error) {
    return (
      <div class="spread">
        <p role="alert" class="failure sentence">
          {plain(listed.message)}
        </p>
        <button type="button" onClick={() => setAttempt(attempt + 1)}>
          Try again
        </button>
      </div>
    )
  }

  const more = listed.count - listed.files.length
  return (
    <>
      <div class="spread">
        <h3>Files</h3>
        {viewModel.canAct && row.files > 1 && row.fitsArchive && (
          <button type="button" disabled={!pageState.isConnected} onClick={() => download()}>
            Download all as ZIP
          </button>
        )}
      </div>
      {!row.fitsArchive && row.files > 1 && (
        <p>
          This is too much for one download. <code>lyre fetch</code> gets all files.
        </p>
      )}
      {row.files > SHORT_LIST && <Search name="Find a file" value={search} onInput={setSearch} />}
      <OutcomePlace pageState={pageState} id={idOf(row)} />
      <ul class="files" tabIndex={viewModel.canAct ? undefined : 0}>
        {listed.files.map(({ name, bytes }) => (
          <li key={name}>
            <bdi>{label(name, 1_000)}</bdi>
            <small>{sizeOf(bytes)}</small>
            {viewModel.canAct && (
              <button
                type="button"
                class="round"
                title="Download"
                aria-label={`Download ${label(name, 255)}`}
                disabled={!pageState.isConnected}
                onClick={() => download(name)}
              >
                <Icon name="download" />
              </button>
            )}
          </li>
        ))}
      </ul>
      {listed.count === 0 && search !== '' && <p>Nothing matches this search.</p>}
      {more > 0 && <p>{counted(more, 'more file')}. Search to find them.</p>}
    </>
  )
}

function Members({ pageState, operator, row }: OfferProps): VNode | null {
  const { answerCount } = operator
  const members = useReply<OfferMembers>(pageState, { offerMembers: keyOf(row) }, answerCount)
  if (members === undefined || members instanceof Error) return null
  return <MemberList members={members} />
}

function MemberList({ members }: { readonly members: OfferMembers }): VNode {
  const rows = members.map((member, index) => ({ ...member, index }))
  return (
    <>
      <h3>Members</h3>
      <Rows
        rows={rows}
        find="Find a member"
        textOf={({ name }) => name}
        troubleOf={({ state }) => troubleOfState(state)}
      >
        {(member) => <Member key={member.index} {...member} />}
      </Rows>
    </>
  )
}

function Member({ name, state, percent, reason }: MemberRow): VNode {
  const [words, kind] = STATES[state]
  return (
    <li>
      <div class="spread">
        <Name of={name} />
        <Tag kind={kind}>{state === 'fetching' ? `${words}, ${percent} %` : words}</Tag>
      </div>
      {reason && <p class="failure">{plain(reason)}</p>}
    </li>
  )
}
