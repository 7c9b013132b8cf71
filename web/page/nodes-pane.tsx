// The list of nodes, or the details of one. It has everything that the picture shows, also for
// keyboards and screen readers.

import { Fragment, type VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { membersOf, type ViewNode } from '../shared/view-model.ts'
import { Departure } from './dead-node-notice.tsx'
import { operatorOf } from './operations/operations-state.ts'
import { Dot, Icon, IconButton, type PaneProps, Scroller } from './shared-components.tsx'
import { CONDITIONS, inOrder, label, plain } from './text-formatting.ts'

/** A longer list gets a search field. */
const SHORT_LIST = 10

export function NodesPane(props: PaneProps): VNode {
  const { pageState, viewModel, chat } = props
  const [search, setSearch] = useState('')
  const [current, setCurrent] = useState<string>()

  const chosen = pageState.node
  useLayoutEffect(() => {
    document.getElementById(chosen === undefined ? `node-${current}` : 'details')?.focus()
    if (chosen !== undefined) setCurrent(chosen)
  }, [chosen])

  // In a real network, the nodes that need attention come first.
  const rank = ({ condition, death }: ViewNode): number =>
    Number(viewModel.run !== null || condition === 'here' || (condition === 'gone' && !death))
  const nodes = membersOf(viewModel.nodes, pageState.group)
    .filter(({ name }) => name.toLowerCase().includes(search.toLowerCase()))
    .sort((one, other) => rank(one) - rank(other) || inOrder(one.name, other.name))
  const tabStop = nodes.find(({ id }) => id === current) ?? nodes[0]

  return (
    <section class="nodes" aria-label="Nodes">
      {chosen !== undefined ? (
        <Details key={chosen} {...props} />
      ) : (
        <>
          <div class="title">
            <h2>
              {pageState.group === undefined ? 'Who is here' : `In ${label(pageState.group)}`}
            </h2>
            {pageState.group !== undefined && (
              <IconButton
                name="close"
                title="Show all nodes"
                onClick={() => pageState.change({ group: undefined })}
              />
            )}
          </div>
          {(viewModel.nodes.length > SHORT_LIST || search !== '') && (
            <input
              type="search"
              aria-label="Find a node"
              placeholder="Find a node"
              value={search}
              onInput={({ currentTarget }) => setSearch(currentTarget.value)}
            />
          )}
          <ul class="scroll">
            {nodes.map((node) => (
              <li key={node.id}>
                <button
                  type="button"
                  id={`node-${node.id}`}
                  tabIndex={node === tabStop ? 0 : -1}
                  onFocus={() => setCurrent(node.id)}
                  onKeyDown={moveFocus}
                  onClick={() => pageState.choose(node.id)}
                >
                  <Dot {...node} />
                  <bdi>{label(node.name)}</bdi>{' '}
                  <small class={node.condition}>
                    {node.id === chat.lyre?.uuid ? 'you' : summaryOf(node)}
                  </small>
                </button>
              </li>
            ))}
            {nodes.length === 0 && <li class="empty">No such node is here.</li>}
          </ul>
        </>
      )}
    </section>
  )
}

function summaryOf({ kind, condition, groups }: ViewNode): string {
  if (condition !== 'here') return CONDITIONS[condition]
  return kind === 'host' ? 'serves this page' : plain(groups.join(', '), 80)
}

/**
 * Moves the focus between nodes with the arrow keys, so that the whole list needs only one tab
 * stop.
 */
function moveFocus(event: KeyboardEvent): void {
  const item = (event.target as Element).parentElement!
  const targets: Readonly<Record<string, Element | null | undefined>> = {
    ArrowDown: item.nextElementSibling,
    ArrowUp: item.previousElementSibling,
    Home: item.parentElement?.firstElementChild,
    End: item.parentElement?.lastElementChild,
  }
  if (!(event.key in targets)) return
  event.preventDefault()
  targets[event.key]?.querySelector('button')?.focus()
}

function Details(props: PaneProps): VNode {
  const { pageState, chat, viewModel } = props
  const node = viewModel.nodes.find(({ id }) => id === pageState.node)
  const name = useRef('')
  name.current = node?.name ?? name.current
  const { id = '', kind = 'program', condition = 'gone' } = node ?? {}

  const whisper = (): void => {
    chat.whisperTo({ uuid: id, name: name.current })
    pageState.unfold('chat')
    requestAnimationFrame(() => document.querySelector<HTMLElement>('.chat input')?.focus())
  }
  const operate = (service: string): void =>
    operatorOf(pageState).prepareCall(service, { uuid: id, name: name.current })
  const showLog = (): void =>
    pageState.change({ pane: 'log', log: { ...pageState.log, node: name.current, search: '' } })

  const canCall = viewModel.canAct && condition !== 'gone'
  return (
    <>
      <div class="title">
        <h2 id="details" tabIndex={-1}>
          <bdi>{label(name.current, 255)}</bdi>
        </h2>
        <IconButton
          name="close"
          title="Back to all nodes"
          onClick={() => pageState.choose(undefined)}
        />
      </div>
      <Scroller name="Details" class="details">
        <p>
          <Dot kind={kind} condition={condition} /> {CONDITIONS[condition]}
        </p>
        <p class="actions">
          {viewModel.room !== null && condition !== 'gone' && id !== chat.lyre?.uuid && (
            <button type="button" onClick={whisper}>
              Write to it
            </button>
          )}
          {!viewModel.run && (
            <button type="button" onClick={showLog}>
              Its log
            </button>
          )}
        </p>
        <Departure {...props} node={node} />
        {Object.entries(viewModel.details ?? {})
          .filter(([, rows]) => rows.length > 0)
          .map(([heading, rows]) => (
            <Fragment key={heading}>
              <h3>{heading}</h3>
              {rows.every(([, text]) => text === '') ? (
                <ul>
                  {rows.map(([key]) =>
                    heading === 'Services' && canCall ? (
                      <li key={key} class="callable">
                        <button
                          type="button"
                          disabled={condition !== 'here' || !pageState.isConnected}
                          onClick={() => operate(key)}
                        >
                          <Icon name="play" />
                          <span class="spoken">Call </span>
                          {label(key, 255)}
                        </button>
                      </li>
                    ) : (
                      <li key={key}>{label(key, 255)}</li>
                    ),
                  )}
                </ul>
              ) : (
                <dl>
                  {rows.map(([key, text]) => (
                    <div key={key}>
                      <dt>{plain(key)}</dt>
                      <dd>{plain(text)}</dd>
                    </div>
                  ))}
                </dl>
              )}
            </Fragment>
          ))}
      </Scroller>
    </>
  )
}
