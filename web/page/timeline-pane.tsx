// The timeline. For a simulated run it also has the controls and the verdict.

import type { VNode } from 'preact'
import { BARS, type RunPosition, type RunResult, type Timeline } from '../shared/view-model.ts'
import { IconButton, type PaneProps, Scroller } from './shared-components.tsx'
import { localized, plain, runTime } from './text-formatting.ts'

type RunProps = PaneProps & { readonly run: RunPosition }

const CAUSE_LENGTH_MAX = 20_000
const SPEEDS = [0.1, 1, 5, 30, 300]

export function TimePane(props: PaneProps): VNode {
  const { run, timeline } = props.viewModel
  return (
    <section class="time" aria-label="Timeline">
      {run ? (
        <Player {...props} run={run} />
      ) : (
        <>
          <Bars {...timeline} />
          <p class="scale">
            <span>Activity in the last 5 minutes</span>
            <span>now</span>
          </p>
        </>
      )}
    </section>
  )
}

function Bars({ bars }: Timeline): VNode {
  const highest = Math.max(4, ...bars.map(([all]) => all))
  const path = (part: 0 | 1): string =>
    bars.map((bar, index) => `M${index + 0.5} 1v${-Math.sqrt(bar[part] / highest)}`).join('')
  return (
    <svg class="bars" viewBox={`0 0 ${BARS} 1`} preserveAspectRatio="none" aria-hidden="true">
      <path d={path(0)} />
      <path d={path(1)} class="problems" />
    </svg>
  )
}

function Player(props: RunProps): VNode {
  const {
    pageState,
    run,
    viewModel: { timeline },
  } = props
  const { fromAt, toAt } = timeline
  const { isPlaying } = pageState
  const toggle = (): void =>
    run.result && run.at >= toAt
      ? pageState.goTo(fromAt, true)
      : pageState.change({ isPlaying: !isPlaying })

  return (
    <>
      <Finding {...props} />
      <div class="track">
        <Bars {...timeline} />
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={runTime(run.at)}
          min={Math.floor(fromAt / 1_000)}
          max={Math.ceil(toAt / 1_000)}
          value={run.at / 1_000}
          onInput={({ currentTarget }) => pageState.goTo(1_000 * currentTarget.valueAsNumber)}
        />
      </div>
      <div class="controls">
        <IconButton name="back" title="Previous event" onClick={() => pageState.step(-1)} />
        <IconButton
          name={isPlaying ? 'pause' : 'play'}
          title={isPlaying ? 'Pause' : 'Play'}
          onClick={toggle}
        />
        <IconButton name="next" title="Next event" onClick={() => pageState.step(1)} />
        <p>
          <b role="timer">{runTime(run.at)}</b> of {runTime(toAt, false)} ·{' '}
          {run.result?.verdict ?? 'computing…'}
        </p>
        <select
          aria-label="Speed"
          value={pageState.speed}
          onChange={({ currentTarget }) => pageState.change({ speed: Number(currentTarget.value) })}
        >
          {SPEEDS.map((speed) => (
            <option key={speed} value={speed}>
              {localized(speed)}×
            </option>
          ))}
        </select>
      </div>
    </>
  )
}

function Finding({ pageState, run }: RunProps): VNode | null {
  const { finding, check, faults = [] } = run.result ?? {}
  const at = (finding ?? check)?.at
  if (at === undefined) return null

  const { node, peer, expected, seen }: Partial<RunResult['finding']> = { ...check, ...finding }
  const cause =
    check?.cause ?? finding?.chain?.map(({ at, text }) => `${runTime(at)}  ${text}`) ?? []
  const show = (): void => {
    pageState.change({ node: run.failedNode, group: undefined })
    pageState.goTo(at)
  }

  return (
    <div class="finding">
      <p>
        <b>
          Check {finding?.invariant ?? `“${plain(check?.name ?? '', 200)}”`} failed at {runTime(at)}
          {node && `, ${node}`}
          {peer && ` and ${peer}`}
        </b>
        {expected !== undefined && <span>Expected: {plain(expected, 200)}</span>}
        {seen !== undefined && !check?.cause && <span>Seen: {plain(seen, 200)}</span>}
      </p>
      <button type="button" onClick={show}>
        Go to the failure
      </button>
      {faults.length > 0 && (
        <ol aria-label="Faults of the run">
          {faults.map((fault) => (
            <li key={fault.text}>
              <button type="button" class="sentence" onClick={() => pageState.goTo(fault.at)}>
                {plain(fault.text, 300)}
              </button>
            </li>
          ))}
        </ol>
      )}
      {cause.length > 0 && (
        <Scroller name="Cause of the failure" class="cause">
          <pre>{plain(cause.join('\n'), CAUSE_LENGTH_MAX)}</pre>
        </Scroller>
      )}
    </div>
  )
}
