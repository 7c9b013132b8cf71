// The Values view: the plots, and the table below them.

import type { VNode } from 'preact'
import { TABLE_START } from '../../shared/values.ts'
import { type PaneProps, Unanswered } from '../shared-components.tsx'
import { counted } from '../text-formatting.ts'
import { PlotCard } from './plot-card.tsx'
import { SPANS } from './plots.ts'
import { ValueRows } from './value-rows.tsx'
import { ZoomBar } from './zoom-bar.tsx'

export function ValuesPane(props: PaneProps): VNode {
  const { pageState, viewModel } = props
  const { table, plots } = pageState
  // Freezes the order while a row has the keyboard focus.
  const rows = table.list(
    viewModel.now,
    document.querySelector('.rows tbody :focus-visible') !== null,
  )
  const { size } = table.rows

  return (
    <section class="values" aria-label="Values">
      <div class="title">
        <h2 class="spoken">Values</h2>
        <input
          type="search"
          aria-label="Filter by node, key or value"
          placeholder="Filter by node, key or value"
          value={table.filter}
          onInput={({ currentTarget }) => {
            table.filter = currentTarget.value
            pageState.change({})
          }}
        />
        <small>{(rows.length < size ? `${rows.length} of ` : '') + counted(size, 'value')}</small>
        {plots.all.length > 0 && (
          <select
            aria-label="Time that the plots show"
            value={plots.spanMs}
            onChange={({ currentTarget }) => {
              plots.spanMs = Number(currentTarget.value)
              plots.zoomTo(undefined, viewModel.now)
              pageState.change({})
            }}
          >
            {[...SPANS].map(([name, spanMs]) => (
              <option key={name} value={spanMs}>
                {name}
              </option>
            ))}
          </select>
        )}
      </div>
      <ZoomBar {...props} />
      {plots.all.length > 0 && (
        <div class="plots">
          {plots.all.map((plot) => (
            <PlotCard key={plot.key} {...props} plot={plot} />
          ))}
        </div>
      )}
      {table.isFull && (
        <p class="empty warn">
          The nodes have more values than the server keeps. Some are missing.
        </p>
      )}
      <Unanswered viewModel={viewModel} />
      {rows.length > 0 && <ValueRows {...props} rows={rows} />}
      {rows.length === 0 && size > 0 && <p class="empty">No value matches the filter.</p>}
      {size === 0 && viewModel.answers?.isEarly && <p class="empty">Asking the nodes…</p>}
      {size === 0 && !viewModel.answers?.isEarly && table.cursor !== TABLE_START && (
        <p class="empty">
          No node has set a value yet. Try <code>lyre set temperature 21.5</code>, or call{' '}
          <code>lyre.set()</code> in a program.
        </p>
      )}
    </section>
  )
}
