// One reading on a card.

import type { VNode } from 'preact'
import { formatCompactAge } from '../../../src/base/durations.ts'
import { Clipped, type PaneProps } from '../shared-components.tsx'
import { label, plain } from '../text-formatting.ts'
import type { Reading } from './cards.ts'
import { forPeople } from './rounding.ts'

/** An older reading shows its age, even if its node is here. */
const FRESH_MS = 60_000
/** A value with more characters gets a smaller font. */
const SHORT_VALUE = 9

export function CardReading(props: PaneProps & Reading): VNode {
  const { pageState, viewModel, row, node, title } = props
  const { plots, sparklines } = pageState
  const isStale = node.condition !== 'here' || !pageState.isConnected
  const ageMs = viewModel.now - row.setAt
  const [value, unit] = forPeople(row)
  const kind = `reading ${value.length > SHORT_VALUE ? 'long' : ''} ${isStale ? 'old' : ''}`
  const content = (
    <>
      <small class="key" title={label(row.key, 700)}>
        {title === row.key ? <Clipped text={label(title, 700)} /> : <bdi>{label(title, 120)}</bdi>}
        {(isStale || ageMs > FRESH_MS) && <span>{formatCompactAge(ageMs)} ago</span>}
      </small>{' '}
      <b title={plain(row.text)}>
        <bdi>
          {value}
          {unit && <span class="unit"> {unit}</span>}
        </bdi>
      </b>
    </>
  )
  if (row.line === undefined) return <div class={kind}>{content}</div>

  const { line, area } = sparklines.pathsOf(row.id)
  const plot = (): void => {
    if (!plots.has(row.key)) plots.toggle(row.key)
    pageState.change({ pane: 'values' })
  }

  return (
    <button type="button" class={kind} onClick={plot}>
      <span class="spoken">Plot </span>
      {content}
      <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
        <path class="area" d={area} />
        <path d={line} />
      </svg>
    </button>
  )
}
