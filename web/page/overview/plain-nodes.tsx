// The row of the healthy nodes that have nothing to show or to operate.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { Dot, type PaneProps } from '../shared-components.tsx'
import { label } from '../text-formatting.ts'
import type { Program } from './programs.ts'

const SHORT_ROW = 8

export function PlainNodes({
  pageState,
  programs,
}: PaneProps & { readonly programs: readonly Program[] }): VNode | null {
  const [isLong, setIsLong] = useState(false)
  if (programs.length === 0) return null

  const shown = isLong ? programs : programs.slice(0, SHORT_ROW)
  return (
    <li class="plain-nodes">
      <small>Also running</small>
      {shown.map(({ key, node, duties }) => (
        <button key={key} type="button" class="link" onClick={() => pageState.choose(node.id)}>
          <Dot {...node} />
          <bdi>
            {label(
              [node.name, ...duties.flatMap(({ text, isLeading }) => (isLeading ? text : []))].join(
                ' ',
              ),
            )}
          </bdi>
        </button>
      ))}
      {shown.length < programs.length && (
        <button type="button" class="link" onClick={() => setIsLong(true)}>
          and {programs.length - shown.length} more
        </button>
      )}
    </li>
  )
}
