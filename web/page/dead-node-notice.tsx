// Shows when a node stopped or was lost, with a button that dismisses it.

import type { VNode } from 'preact'
import { formatCompactAge } from '../../src/base/durations.ts'
import type { ViewNode } from '../shared/view-model.ts'
import type { PaneProps } from './shared-components.tsx'
import { dayTime } from './text-formatting.ts'

/** Renders nothing for a node that is still present. */
export function Departure({
  pageState,
  viewModel,
  node,
}: PaneProps & { readonly node: ViewNode | undefined }): VNode | null {
  if (node?.death === undefined) return null
  const { at, hasLeft } = node.death
  return (
    <p class="departure">
      <span>
        {hasLeft ? 'Stopped' : 'Lost'} {formatCompactAge(viewModel.now - at)} ago, at{' '}
        {dayTime(at + pageState.clockOffsetMs)}
      </span>
      {viewModel.canAct && (
        <button type="button" onClick={() => pageState.dismiss(node.id)}>
          Dismiss
        </button>
      )}
    </p>
  )
}
