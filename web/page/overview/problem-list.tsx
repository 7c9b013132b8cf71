// The head of the overview: what is wrong, or that nothing is.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { isQuiet } from '../node-conditions.ts'
import { operatorOf } from '../operations/operations-state.ts'
import { Icon, type PaneProps, Unbroken } from '../shared-components.tsx'
import { counted, dayTime, label, plain } from '../text-formatting.ts'
import { durationOf, type Trouble } from './problems.ts'

/** How many problems are listed at first. More would push the node cards off screen. */
const SHORT_LIST = 6
const MORE_LINES = 100

export function TroubleList(props: PaneProps & { readonly troubles: readonly Trouble[] }): VNode {
  const { troubles } = props
  const [countMax, setCountMax] = useState(SHORT_LIST)
  const [kind, heading] = verdictOf(props)
  const unknownCount =
    props.viewModel.statuses?.filter(({ state }) => state === 'unknown').length ?? 0

  return (
    <section class={`verdict is-${kind}`} aria-label="What is wrong" tabIndex={-1}>
      <div class="heading">
        <Icon name={kind === 'good' ? 'good' : kind === 'open' ? 'events' : 'alert'} />
        <h2>{heading}</h2>
        {unknownCount > 0 && (
          <small>{counted(unknownCount, 'Zyre node')} cannot report problems</small>
        )}
      </div>
      {troubles.length > 0 && (
        <ul>
          {troubles.slice(0, countMax).map((trouble, index) => (
            <Line key={`${trouble.who} ${index}`} {...props} trouble={trouble} />
          ))}
        </ul>
      )}
      {troubles.length > countMax && (
        <button type="button" class="more" onClick={() => setCountMax(countMax + MORE_LINES)}>
          Show more ({troubles.length - countMax})
        </button>
      )}
      <Dismissed {...props} />
    </section>
  )
}

function Dismissed({ pageState, viewModel: { dismissed = [], canAct } }: PaneProps): VNode | null {
  if (dismissed.length === 0) return null
  const names = plain(dismissed.map((name) => label(name)).join(', '), 200)
  return (
    <div class="dismissed">
      <p>
        {counted(dismissed.length, 'problem')} dismissed: <Unbroken text={names} />
      </p>
      {canAct && (
        <button type="button" class="dismiss" onClick={() => pageState.restoreDismissed()}>
          Bring back
        </button>
      )}
    </div>
  )
}

/**
 * The heading above the list of problems, and its severity. It reports that all is well only when
 * that is certain.
 */
export function verdictOf({
  pageState,
  viewModel,
  troubles: all,
}: Parameters<typeof TroubleList>[0]): [kind: Trouble['kind'] | 'good' | 'open', heading: string] {
  const troubles = all.filter(({ kind }) => kind !== 'note')
  if (!pageState.isConnected) return ['warn', 'No connection: this is the last known state']
  const [worst] = troubles
  if (worst)
    return [
      worst.kind,
      `${counted(troubles.length, 'thing')} ${troubles.length === 1 ? 'needs' : 'need'} attention`,
    ]
  const isPending = viewModel.statuses?.some(({ state }) => state === 'pending')
  const isAwaited = viewModel.nodes.some((node) => node.kind !== 'browser' && isQuiet(node))
  if (
    isPending ||
    isAwaited ||
    viewModel.answers?.isEarly ||
    operatorOf(pageState).overview?.isEarly !== false
  )
    return ['open', 'Asking the nodes…']
  if (viewModel.dismissed?.length) return ['open', 'No new problem']
  return viewModel.nodes.length === 1
    ? ['open', 'No other node is here yet']
    : ['good', 'Nothing is wrong']
}

function Line({ pageState, viewModel, trouble }: PaneProps & { readonly trouble: Trouble }): VNode {
  const { kind, who, text, node, beganAt, topic, map, dismissal } = trouble
  const name = <Unbroken text={label(who)} />
  const open = (): void => (topic ? operatorOf(pageState).open(topic) : pageState.choose(node?.id))

  return (
    <li class={`is-${kind}`}>
      <span class="severity">
        {trouble.isAlarm ? 'Alarm' : { bad: 'Problem', warn: 'Warning', note: 'Note' }[kind]}
      </span>
      <p>
        {topic || node ? (
          <button type="button" class="link" onClick={open}>
            {name}
          </button>
        ) : (
          <b>{name}</b>
        )}
        {trouble.isQuote ? ': ' : ' '}
        <Unbroken text={plain(text, 1_000)} />
      </p>
      {beganAt !== undefined && (
        <small title={dayTime(beganAt + pageState.clockOffsetMs)}>
          {durationOf(trouble, viewModel.now)}
        </small>
      )}
      {topic === 'queues' && (
        <button type="button" class="dismiss" onClick={open}>
          Failed jobs
        </button>
      )}
      {map !== undefined && (
        <button type="button" class="dismiss" onClick={() => operatorOf(pageState).openMap(map)}>
          Conflicts
        </button>
      )}
      {dismissal !== undefined && viewModel.canAct && (
        <button
          type="button"
          class="dismiss"
          aria-label={`Dismiss ${label(who)}`}
          onClick={() => pageState.dismiss(dismissal)}
        >
          Dismiss
        </button>
      )}
    </li>
  )
}
