// The line in the head that names the worst problem. Its height is constant, so no control moves.

import type { VNode } from 'preact'
import type { ViewModel } from '../shared/view-model.ts'
import { operatorOf } from './operations/operations-state.ts'
import { verdictOf } from './overview/problem-list.tsx'
import { durationOf, troublesOf } from './overview/problems.ts'
import type { PaneProps } from './shared-components.tsx'
import { CONDITIONS, counted, label, plain } from './text-formatting.ts'

interface Status {
  readonly kind: string
  readonly text: string
  /** It stays in view if the text is cut off. */
  readonly rest?: string | undefined
  /** How long a machine has been missing. It also stays in view. */
  readonly duration?: string | undefined
  readonly isAlarm?: boolean
  /** The subject of the only alarm. A tap goes to its card, and else to the list. */
  readonly alarmed?: string | undefined
}

export function StatusLine(props: PaneProps): VNode {
  const { pageState, viewModel } = props
  const { nodes, run, canAct } = viewModel
  const { kind, text, rest, duration, isAlarm, alarmed } = statusOf(props)
  const open = (): void => {
    pageState.change({ pane: 'overview' })
    requestAnimationFrame(() => {
      const alarms = [...document.querySelectorAll<HTMLElement>('[data-alarm]')]
      const alarm = alarms.find((one) => one.getAttribute('data-alarm') === alarmed)
      const card = alarm?.closest<HTMLElement>('.card')
      const place = card ?? document.querySelector<HTMLElement>('.verdict')
      place?.focus({ preventScroll: true })
      place?.scrollIntoView()
    })
  }

  return (
    <div class={`status is-${kind}`}>
      <p role="status" aria-live={run ? 'off' : 'polite'}>
        {run || kind === 'good' ? (
          text
        ) : (
          <button type="button" class="summary" onClick={open}>
            <span>{text}</span>
            {rest && <span class="count">{` · ${rest}`}</span>}
            {/* A screen reader would announce each second. */}
            {duration && <span class="count" aria-hidden="true">{` · ${duration}`}</span>}
          </button>
        )}
      </p>
      {/* Beside an alarm, the button would seem to confirm it, and would remove its card. */}
      {!isAlarm && nodes.some(({ death }) => death) && canAct && pageState.isConnected && (
        <button
          type="button"
          aria-label="Dismiss all nodes that are gone"
          onClick={() => pageState.dismiss('*')}
        >
          Dismiss
        </button>
      )}
    </div>
  )
}

function statusOf(props: PaneProps): Status {
  const { pageState, viewModel } = props
  if (!pageState.isConnected) return { kind: 'warn', text: 'No connection. Trying again…' }

  const all = viewModel.run ? [] : troublesOf(viewModel, operatorOf(pageState).overview)
  const troubles = all.filter(({ kind }) => kind !== 'note')
  const [worst, next] = troubles
  if (worst !== undefined) {
    const { kind, who, isAlarm } = worst
    const text = `${label(who)}${worst.isQuote ? ':' : ''} ${plain(worst.text, 200)}`
    if (!isAlarm) {
      const duration = worst.machine && durationOf(worst, viewModel.now)
      return { kind, text: `${counted(troubles.length, 'problem')} · ${text}`, duration }
    }
    const rest = next && `${troubles.length - 1} more`
    return { kind, text, rest, isAlarm, alarmed: next?.isAlarm ? undefined : who }
  }

  const absences = absencesIn(viewModel)
  if (absences !== '') return { kind: 'warn', text: absences }
  if (viewModel.run) return { kind: 'good', text: viewModel.run.title }
  const { length } = viewModel.dismissed ?? []
  if (length > 0) return { kind: 'open', text: `${counted(length, 'problem')} dismissed` }
  const isWell = verdictOf({ ...props, troubles })[0] === 'good'
  return { kind: 'good', text: isWell ? 'All is well' : '' }
}

function absencesIn({ nodes }: ViewModel): string {
  const texts = (['evasive', 'silent', 'asleep', 'crashed', 'unpowered'] as const).flatMap(
    (wanted) => {
      const { length } = nodes.filter(
        ({ condition, kind }) => condition === wanted && kind !== 'browser',
      )
      return length > 0 ? `${length} ${CONDITIONS[wanted]}` : []
    },
  )
  const dead = nodes.flatMap(({ name, death }) => (death ? label(name, 20) : []))
  return (dead.length > 0 ? [goneText(dead), ...texts] : texts).join(', ')
}

function goneText(names: readonly string[]): string {
  if (names.length > 2) return `${names.length} nodes are gone`
  return `${names.join(' and ')} ${names.length === 1 ? 'is' : 'are'} gone`
}
