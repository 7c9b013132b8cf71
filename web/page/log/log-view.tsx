// The Log view. It is a separate bundle, with its own copy of Preact, because a first visit does
// not need it.

import { render, type VNode } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { LEVELS, type LogFilter, type LogPage, SEARCH_LENGTH_MAX } from '../../shared/log.ts'
import type { PageState } from '../page-state.ts'
import { Icon } from '../shared-components.tsx'
import { counted, dayTime, inOrder, label, plain } from '../text-formatting.ts'
import { LogReader } from './log-reader.ts'
import { Rows } from './log-rows.tsx'

const TITLES = { error: 'Errors', warning: 'Warnings', info: 'Info', debug: 'Debug' } as const

/** Draws the view into an element, or removes it if there is no page state. */
export function draw(element: Element, pageState: PageState | undefined): void {
  render(pageState && <LogView pageState={pageState} />, element)
}

function LogView({ pageState }: { readonly pageState: PageState }): VNode {
  const [, setCount] = useState(0)
  const [reader] = useState(() => new LogReader(pageState, () => setCount((count) => count + 1)))
  useLayoutEffect(() => () => reader.close(), [])

  reader.choose(pageState.log)
  const choose = (changes: Partial<LogFilter>): void =>
    pageState.change({ log: { ...pageState.log, ...changes } })

  const { rows, page, filter } = reader.list
  return (
    <>
      <Filters filter={pageState.log} page={page} choose={choose} />
      {reader.failure !== undefined && pageState.isConnected && (
        <p role="alert" class="empty warn sentence">
          {plain(reader.failure)}
        </p>
      )}
      {rows.length > 0 ? (
        <Rows reader={reader} chooseNode={(node) => choose({ node })} />
      ) : (
        <Empty filter={filter} page={page} />
      )}
      {rows.length + (page?.nodeCount ?? 0) > 0 && <Foot reader={reader} />}
    </>
  )
}

interface Shown {
  readonly filter: LogFilter
  readonly page: LogPage | undefined
}

function Filters(props: Shown & { readonly choose: (changes: Partial<LogFilter>) => void }): VNode {
  const { filter, page, choose } = props
  const chosen = filter.node === undefined ? [] : [filter.node]
  const names = [...new Set([...(page?.nodes ?? []), ...chosen])].sort(inOrder)

  return (
    <div class="choices">
      <h2 class="spoken">Log</h2>
      <input
        type="search"
        aria-label="Search the log"
        placeholder="Search the log"
        maxLength={SEARCH_LENGTH_MAX}
        value={filter.search}
        onInput={({ currentTarget }) => choose({ search: currentTarget.value })}
      />
      <select
        aria-label="Node"
        value={filter.node === undefined ? '' : `=${filter.node}`}
        onChange={({ currentTarget: { value } }) =>
          choose({ node: value ? value.slice(1) : undefined })
        }
      >
        <option value="">All nodes</option>
        {names.map((name) => (
          <option key={name} value={`=${name}`}>
            {label(name, 40)}
          </option>
        ))}
      </select>
      <fieldset aria-label="Least severe level">
        {LEVELS.map((level, index) => (
          <button
            key={level}
            type="button"
            class={`${level} ${index <= LEVELS.indexOf(filter.level) ? 'included' : ''}`}
            aria-pressed={level === filter.level}
            onClick={() => choose({ level })}
          >
            {TITLES[level]} <small>{shortCount(page?.counts[level] ?? 0)}</small>
          </button>
        ))}
      </fieldset>
    </div>
  )
}

function shortCount(count: number): string {
  return count < 1_000 ? `${count || ''}` : `${Math.floor(count / 1_000)}k`
}

function Empty({ filter, page }: Shown): VNode {
  const notice = (heading: string, advice?: VNode | string): VNode => (
    <div class="nothing" role="status">
      <h3>{heading}</h3>
      <p>{advice}</p>
    </div>
  )
  if (page === undefined || page.isEarly) return notice('Asking the nodes…')
  const { node, level, search } = filter
  const howTo = (
    <>
      Start a node with <code>--log-level {level === 'debug' ? level : 'info'}</code>, or set{' '}
      <code>lyre.logLevel</code> in its program. Zyre nodes send their logs only to{' '}
      <code>lyre log</code>.
    </>
  )
  if (page.nodeCount === 0 && page.nodes.length === 0) return notice('No node logs', howTo)
  if (node !== undefined && !page.nodes.includes(node))
    return notice(`${label(node)} has sent no records`, howTo)
  if (search.trim() !== '')
    return notice('No record matches the search', 'Try fewer words, all nodes, or a lower level.')
  return notice(`No records of the level ${level} or above`, 'New records appear here at once.')
}

function Foot({ reader }: { readonly reader: LogReader }): VNode {
  const { rows, page, isHeld, hasLater } = reader.list
  return (
    <div class="foot">
      <p>
        {page && `${counted(page.nodeCount, 'node')} ${page.nodeCount === 1 ? 'logs' : 'log'}. `}
        {page?.cutAt !== undefined && (
          <span class="warn">
            The history is full: records before {dayTime(page.cutAt + reader.clockOffsetMs)} may be
            missing.
          </span>
        )}
      </p>
      {rows.length > 0 && (
        <button
          type="button"
          class={isHeld ? 'primary' : undefined}
          onClick={() => (isHeld ? reader.release() : reader.hold())}
        >
          <Icon name={isHeld ? 'play' : 'pause'} />
          {isHeld ? (hasLater ? 'Follow new records' : 'Follow') : 'Hold'}
        </button>
      )}
    </div>
  )
}
