// Shows outcomes: beside their action while that is on the page, and else at the foot of the page.

import type { VNode } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { isOver } from './outcomes.ts'
import type { PageState } from './page-state.ts'
import { IconButton } from './shared-components.tsx'
import { dayTime, label, plain } from './text-formatting.ts'

interface OutcomeProps {
  readonly pageState: PageState
  readonly id: string
}

export function OutcomePlace(props: OutcomeProps): VNode {
  useLayoutEffect(() => props.pageState.outcomes.place(props.id), [props.id])
  return <OutcomeView {...props} />
}

export function UnplacedOutcomes({ pageState }: Pick<OutcomeProps, 'pageState'>): VNode | null {
  const ids = pageState.outcomes.unplaced()
  if (ids.length === 0) return null
  return (
    <section class="outcomes" aria-label="Outcomes">
      {ids.map((id) => (
        <OutcomeView key={id} pageState={pageState} id={id} hasSubject />
      ))}
    </section>
  )
}

function OutcomeView(props: OutcomeProps & { readonly hasSubject?: boolean }): VNode | null {
  const { pageState, id, hasSubject } = props
  const outcome = pageState.outcomes.get(id)
  if (outcome === undefined) return null
  const { subject, text, at, absent = '', notes, details } = outcome
  const isBack = isOver(outcome, pageState)
  const isFault = outcome.hasFailed && !isBack

  return (
    <div class={isFault ? 'outcome failed' : 'outcome'}>
      <div>
        <small>
          {dayTime(at)}
          {hasSubject && <bdi> · {label(subject, 120)}</bdi>}
          {isBack && ` · ${label(absent)} answers now`}
        </small>
        <p role={isFault ? 'alert' : 'status'}>{plain(text, 500)}</p>
        <Findings notes={notes} details={details} />
      </div>
      <IconButton
        name="close"
        title={`Dismiss the outcome of ${label(subject)}`}
        onClick={() => pageState.outcomes.dismiss(id)}
      />
    </div>
  )
}

type Lines = readonly string[] | undefined

export function Findings(props: {
  readonly notes?: Lines
  readonly details?: Lines
}): VNode | null {
  const { notes = [], details = [] } = props
  if (notes.length + details.length === 0) return null
  return (
    <ul class="findings">
      {[...notes, ...details].map((text, index) => (
        <li key={text} class={index < notes.length ? 'warn' : undefined}>
          {plain(text)}
        </li>
      ))}
    </ul>
  )
}
