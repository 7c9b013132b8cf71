// The frame of the page: its head, the panes, and the bar that chooses a pane on a small screen.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { ChatPane } from './chat-pane.tsx'
import { EventsPane } from './events-pane.tsx'
import { MapPane } from './graph-pane.tsx'
import { Invite } from './invite-dialog.tsx'
import { LazyPane } from './lazy-pane.tsx'
import { NodesPane } from './nodes-pane.tsx'
import { OperationsPane } from './operations/operations-pane.tsx'
import { UnplacedOutcomes } from './outcome-view.tsx'
import { OverviewPane } from './overview/overview-pane.tsx'
import { type PageState, type Pane, SIDES, type Side, VIEWS, type View } from './page-state.ts'
import { Icon, type PaneProps } from './shared-components.tsx'
import { StatusLine } from './status-line.tsx'
import { counted } from './text-formatting.ts'
import { TimePane } from './timeline-pane.tsx'
import { ValuesPane } from './values/values-pane.tsx'

const TITLES: Readonly<Record<Pane, string>> = {
  overview: 'Overview',
  map: 'Graph',
  values: 'Values',
  history: 'History',
  operate: 'Operate',
  log: 'Log',
  nodes: 'Nodes',
  events: 'Events',
  chat: 'Chat',
}

/** A bar with more entries has only those for staff, and the others behind *More*. */
const ENTRIES_MAX = 5
const FOR_STAFF: readonly Pane[] = ['overview', 'values', 'history', 'operate', 'chat']

export function Page({ pageState, chat }: Omit<PaneProps, 'viewModel'>): VNode {
  const { viewModel, refusal, isConnected } = pageState
  if (viewModel === undefined || refusal !== undefined) {
    return (
      <main class="waiting">
        <img src="lyre/icon.svg" alt="Lyre" width="48" height="48" />
        <h1>{refusal === undefined ? 'Connecting…' : 'This page cannot be opened'}</h1>
        <p role="alert" class="sentence">
          {refusal}
        </p>
      </main>
    )
  }

  // Ages go on counting without a connection.
  const now = isConnected || viewModel.run ? viewModel.now : pageState.serverNow
  const props = { pageState, chat, viewModel: { ...viewModel, now } }
  const { room } = viewModel
  if (room === null && pageState.pane === 'chat') pageState.pane = pageState.middle
  const sides = SIDES.filter((side) => side !== 'chat' || room !== null)
  const panes: Pane[] = [...(viewModel.run ? (['map'] as const) : viewsOf(pageState)), ...sides]

  const { pane } = pageState
  const shown = sides.filter((side) => pageState.shows(side))
  if (shown.includes('chat')) chat.unread = 0

  return (
    <>
      <Head {...props} sides={sides} />
      <main
        class={`panes show-${pane} view-${pageState.view} ${shown.map((side) => `with-${side}`).join(' ')} ${viewModel.run ? 'run' : 'live'} ${isConnected ? '' : 'stale'}`}
      >
        {pageState.view === 'overview' && <OverviewPane {...props} />}
        <MapPane {...props} />
        <TimePane {...props} />
        {pageState.view === 'values' && <ValuesPane {...props} />}
        {pageState.view === 'operate' && <OperationsPane {...props} />}
        {pageState.view === 'log' && <LazyPane name="log" pageState={pageState} />}
        {pageState.view === 'history' && <LazyPane name="history" pageState={pageState} />}
        <NodesPane {...props} />
        <EventsPane {...props} />
        {room !== null && <ChatPane {...props} firstRoom={room} />}
      </main>
      <UnplacedOutcomes pageState={pageState} />
      <Switch {...props} place="bar" panes={panes} current={pane} />
    </>
  )
}

/** History stays while it is shown, because its logger may only be restarting. */
function viewsOf({ hasHistory, middle }: PageState): View[] {
  return VIEWS.filter((view) => view !== 'history' || hasHistory || middle === view)
}

interface SwitchProps extends PaneProps {
  readonly panes: readonly Pane[]
  readonly current: Pane | undefined
  /** The bar of a small screen, or the switch in the head of a large one. */
  readonly place: 'bar' | 'switch'
}

function Switch({ pageState, chat, panes, current, place }: SwitchProps): VNode {
  const [isOpen, setIsOpen] = useState(false)
  const isCrowded = place === 'bar' && panes.length > ENTRIES_MAX
  const rest = isCrowded ? panes.filter((each) => !FOR_STAFF.includes(each)) : []
  const choose = (pane: Pane): void => {
    setIsOpen(false)
    pageState.change({ pane })
  }
  const entryOf = (each: Pane): VNode => (
    <button key={each} type="button" aria-current={each === current} onClick={() => choose(each)}>
      <Icon name={each} />
      {TITLES[each]}
      {each === 'chat' && <Unread chat={chat} />}
    </button>
  )

  return (
    <nav class={place} aria-label="Views">
      {panes.filter((each) => !rest.includes(each)).map(entryOf)}
      {rest.length > 0 && (
        <button
          type="button"
          aria-expanded={isOpen}
          aria-current={rest.some((each) => each === current)}
          onClick={() => setIsOpen(!isOpen)}
        >
          <Icon name="more" />
          More
        </button>
      )}
      {isOpen && <div class="rest">{rest.map(entryOf)}</div>}
    </nav>
  )
}

function Unread({ chat }: Pick<PaneProps, 'chat'>): VNode | null {
  return chat.unread > 0 ? <span class="badge">{Math.min(99, chat.unread)}</span> : null
}

type SidesProps = PaneProps & { readonly sides: readonly Side[] }

/** The buttons that fold and unfold the side panes of a large screen. */
function Folds({ pageState, chat, sides }: SidesProps): VNode {
  return (
    <fieldset class="folds" aria-label="Side panes">
      {sides.map((side) => (
        <button
          key={side}
          type="button"
          title={TITLES[side]}
          aria-pressed={pageState.shows(side)}
          onClick={() => pageState.toggle(side)}
        >
          <Icon name={side} />
          <span class="word">{TITLES[side]}</span>
          {side === 'chat' && <Unread chat={chat} />}
        </button>
      ))}
    </fieldset>
  )
}

function Head(props: SidesProps): VNode {
  const { pageState } = props
  const { nodes, run, isSealed, projectName } = props.viewModel

  const present = counted(nodes.filter(({ condition }) => condition !== 'gone').length, 'node')

  return (
    <header>
      <img src="lyre/icon.svg" alt="Lyre" width="32" height="32" />
      <div>
        <h1>
          {run ? `Simulation of ${counted(nodes.length, 'node')}` : (projectName ?? present)}
          {!run && <span>{projectName ? ` · ${present}` : ' on this network'}</span>}
        </h1>
        <StatusLine {...props} />
      </div>
      {!run && (
        <Switch {...props} place="switch" panes={viewsOf(pageState)} current={pageState.view} />
      )}
      <Folds {...props} />
      {!run && <Seal isSealed={isSealed} />}
      {!run && <Invite {...props.viewModel} />}
    </header>
  )
}

function Seal({ isSealed }: { readonly isSealed: boolean }): VNode {
  const meaning = isSealed
    ? 'Only nodes with a key can join this network, and their messages are encrypted'
    : 'Any program nearby can join this network and read its messages'
  return (
    <p class={`seal ${isSealed ? 'sealed' : ''}`} title={meaning}>
      <Icon name={isSealed ? 'sealed' : 'open'} />
      {isSealed ? 'Sealed' : 'Not sealed'}
      <span class="spoken">. {meaning}.</span>
    </p>
  )
}
