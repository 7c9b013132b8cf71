// The table of values. Only the rows in sight are in the document, so that its length costs
// nothing.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCompactAge } from '../../../src/base/durations.ts'
import type { ValueRow } from '../../shared/values.ts'
import { Clipped, Dot, Icon, type PaneProps, Quantity } from '../shared-components.tsx'
import { CONDITIONS, dayTime, label, plain } from '../text-formatting.ts'
import { COLUMNS, type Column } from './table.ts'

/** How many rows are ready above and below those in sight. */
const SPARE = 8

type RowsProps = PaneProps & { readonly rows: readonly ValueRow[] }

export function ValueRows(props: RowsProps): VNode {
  const { pageState, rows } = props
  const { table } = pageState
  const scroller = useRef<HTMLElement>(null)
  const [top, setTop] = useState(0)
  const [count, setCount] = useState(0)
  const [current, setCurrent] = useState<{ id: number; isMoved?: true; isKey?: boolean }>()

  const measure = (): void => {
    const { scrollTop, clientHeight } = scroller.current!
    const rowHeight =
      scroller.current!.querySelector('tbody tr')?.getBoundingClientRect().height || 30
    setTop(Math.floor(scrollTop / rowHeight))
    setCount(Math.ceil(clientHeight / rowHeight))
  }

  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure)
    observer.observe(scroller.current!)
    return () => observer.disconnect()
  }, [])

  useLayoutEffect(
    () => void scroller.current!.scrollTo(0, 0),
    [table.filter, table.column, table.isDescending],
  )
  useLayoutEffect(() => {
    if (!current?.isMoved) return
    const buttons = scroller.current!.querySelectorAll<HTMLElement>('tbody [tabindex="0"]')
    buttons[current.isKey ? buttons.length - 1 : 0]?.focus()
  }, [current])

  const first = Math.max(0, Math.min(top, rows.length - count) - SPARE)
  const inSight = rows.slice(first, first + count + 2 * SPARE)
  const tabStop = inSight.find(({ id }) => id === current?.id) ?? rows[top] ?? inSight[0]

  // Moves the focus between rows with the arrow keys, so that Tab does not have to step through
  // every row.
  const moveFocus = (event: KeyboardEvent): void => {
    const moves = { ArrowUp: -1, ArrowDown: 1, PageUp: -count, PageDown: count }
    const by = { ...moves, Home: -rows.length, End: rows.length }[event.key]
    if (by === undefined) return

    event.preventDefault()
    const index = Math.max(0, Math.min(rows.length - 1, rows.indexOf(tabStop!) + by))
    if (!inSight.includes(rows[index]!)) setTop(index)
    const isKey = (event.target as Element).hasAttribute('aria-pressed')
    setCurrent({ id: rows[index]!.id, isMoved: true, isKey })
  }

  const order = table.isDescending ? 'descending' : 'ascending'
  return (
    <section
      ref={scroller}
      class="rows scroll"
      aria-label="All values"
      tabIndex={-1}
      onScroll={measure}
    >
      <table aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {(Object.keys(COLUMNS) as Column[]).map((column) => (
              <th key={column} scope="col" aria-sort={column === table.column ? order : undefined}>
                <button
                  type="button"
                  onClick={() => {
                    table.sortBy(column)
                    pageState.change({})
                  }}
                >
                  {COLUMNS[column]}
                  <Icon name="send" />
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody style={{ '--first': first, '--count': rows.length }} onKeyDown={moveFocus}>
          {inSight.map((row, index) => (
            <tr
              key={row.id}
              aria-rowindex={first + index + 2}
              class={
                table.nodes.get(row.node)?.condition === 'here' && pageState.isConnected
                  ? undefined
                  : 'old'
              }
              onFocusIn={() => row.id !== current?.id && setCurrent({ id: row.id })}
            >
              <Cells {...props} row={row} tabIndex={row === tabStop ? 0 : -1} />
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function Cells({
  pageState,
  viewModel,
  row,
  tabIndex,
}: PaneProps & { readonly row: ValueRow; readonly tabIndex: number }): VNode {
  const { table, plots } = pageState
  const node = table.nodes.get(row.node)
  const name = label(table.nameOf(row), 255)
  const key = label(row.key, 700)
  const text = plain(row.text)
  const title = row.title === undefined ? key : label(row.title, 255)
  const names = (
    <>
      {row.title === undefined ? <Clipped text={key} /> : <bdi>{title}</bdi>}
      {title.toLowerCase() !== key.toLowerCase() && <bdi class="own-key">{key}</bdi>}
    </>
  )

  const plot = (): void => {
    plots.toggle(row.key)
    pageState.change({})
  }

  return (
    <>
      <td>
        <button
          type="button"
          tabIndex={tabIndex}
          title={name}
          onClick={() => pageState.choose(row.node)}
        >
          <Dot {...node} />
          <Clipped text={name} />{' '}
          {node && node.condition !== 'here' && <small>{CONDITIONS[node.condition]}</small>}
        </button>
      </td>
      <td title={key}>
        {row.line === undefined ? (
          names
        ) : (
          <button
            type="button"
            tabIndex={tabIndex}
            aria-label={
              title.toLowerCase() === key.toLowerCase() ? `Plot ${key}` : `Plot ${title} ${key}`
            }
            aria-pressed={plots.has(row.key)}
            onClick={plot}
          >
            {names}
            <Icon name="values" />
          </button>
        )}
      </td>
      <td title={text}>
        <Quantity text={row.text} format={row} />
      </td>
      <td title={dayTime(row.setAt + pageState.clockOffsetMs)}>
        {formatCompactAge(viewModel.now - row.setAt)}
      </td>
    </>
  )
}
