// The graph of the network, with its filters and its legend.

import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Graph } from './graph/graph.ts'
import { load } from './lazy-scripts.ts'
import { Dot, type PaneProps } from './shared-components.tsx'
import { CONDITIONS, groupsOf, label } from './text-formatting.ts'

const FILTERS_MAX = 60

export function MapPane(props: PaneProps): VNode {
  const { pageState, chat, viewModel } = props
  const canvas = useRef<HTMLCanvasElement>(null)
  const graph = useRef<Graph | null>(null)

  const [script, setScript] = useState<{ readonly Graph: typeof Graph }>()
  const isWanted = pageState.view === 'map' && pageState.isConnected
  useEffect(() => {
    // The head shows a lost connection, and its return brings another attempt.
    if (isWanted) load('lyre/graph.js').then(setScript, () => {})
  }, [isWanted])

  const { node, group } = pageState
  const own = chat.lyre?.uuid
  const sides = JSON.stringify(viewModel.run?.sides)
  useEffect(() => {
    if (script === undefined) return
    graph.current ??= new script.Graph(canvas.current!, (id) => pageState.choose(id))
    graph.current.show(viewModel, { node, group, own })
  }, [script, viewModel.nodes, viewModel.links, viewModel.events, sides, node, group, own])

  const groups = groupsOf(viewModel.nodes, FILTERS_MAX)
  if (group !== undefined && !groups.some(([name]) => name === group)) groups.push([group, 0])
  const faults = viewModel.run?.faults ?? []

  return (
    <section class="map" aria-label="Graph">
      <fieldset class="filters" aria-label="Show a group">
        <button
          type="button"
          aria-pressed={group === undefined}
          onClick={() => pageState.change({ group: undefined })}
        >
          All groups
        </button>
        {groups.map(([name, count]) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === group}
            onClick={() => pageState.change({ group: name === group ? undefined : name })}
          >
            <bdi>{label(name, 24)}</bdi> <span>{count}</span>
          </button>
        ))}
      </fieldset>
      {viewModel.run && (
        <p class="faults" title={faults.join('\n')}>
          {faults.join(' · ') || <small>The network has no fault now</small>}
        </p>
      )}
      <div class="picture">
        <canvas
          ref={canvas}
          role="img"
          aria-label="The nodes and their groups. The list of nodes has the same."
        />
        {!viewModel.run &&
          viewModel.nodes.length === 1 &&
          !viewModel.answers?.isEarly &&
          !viewModel.answers?.missing.length && (
            <p class="alone">
              No other node is here yet.{' '}
              {viewModel.room === null ? 'Start' : 'Join the chat, or start'} <code>lyre chat</code>{' '}
              on any machine nearby.
            </p>
          )}
      </div>
      <Legend {...props} />
    </section>
  )
}

function Legend({ viewModel: { run } }: PaneProps): VNode {
  const conditions = run
    ? (['here', 'asleep', 'crashed', 'gone'] as const)
    : (['here', 'evasive', 'silent', 'gone'] as const)

  return (
    <ul class="legend" aria-label="Legend">
      {conditions.map((condition) => (
        <li key={condition}>
          <Dot condition={condition} />
          {CONDITIONS[condition]}
          {condition === 'crashed' && ` or ${CONDITIONS.unpowered}`}
        </li>
      ))}
      {!run && (
        <li>
          <Dot kind="browser" />
          browser
        </li>
      )}
      {!run && (
        <li>
          <Dot kind="host" />
          this page
        </li>
      )}
      {!run && (
        <li>
          <span class="line member" />
          in a group
        </li>
      )}
      <li>
        <span class="line" />
        {run ? 'connected' : 'seen by this page'}
      </li>
      {run && (
        <li>
          <span class="line weak" />
          unheard
        </li>
      )}
      {run && (
        <li>
          <span class="line cut" />
          cut
        </li>
      )}
      {run && (
        <li>
          <span class="side" />
          sides of a partition
        </li>
      )}
    </ul>
  )
}
