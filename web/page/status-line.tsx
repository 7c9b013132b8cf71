// The line in the head that names the worst problem. Its height is constant, so no control moves.

import type { VNode } from 'preact'
import type { ViewModel } from '../shared/view-model.ts'
import { operatorOf } from './operations/operations-state.ts'
import { verdictOf } from './overview/problem-list.tsx'
import { troublesOf } from './overview/problems.ts'
import type { PaneProps } from './shared-components.tsx'
import { CONDITIONS, counted, label, plain } from './text-formatting.ts'

export function StatusLine(props: PaneProps): VNode {
  const { pageState, viewModel } = props
  const { nodes, run, canAct } = viewModel
  const [kind, text, alarmed] = statusOf(props)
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
          <button type="button" onClick={open}>
            {text}
          </button>
        )}
      </p>
      {/* Beside an alarm, the button would seem to confirm it, and would remove its card. */}
      {alarmed === undefined &&
        nodes.some(({ death }) => death) &&
        canAct &&
        pageState.isConnected && (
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

/** `alarmed` is the subject of the alarm that leads the text. */
function statusOf(props: PaneProps): [kind: string, text: string, alarmed?: string] {
  const { pageState, viewModel } = props
  if (!pageState.isConnected) return ['warn', 'No connection. Trying again…']

  const all = viewModel.run ? [] : troublesOf(viewModel, operatorOf(pageState).overview)
  const troubles = all.filter(({ kind }) => kind !== 'note')
  const [worst] = troubles
  if (worst !== undefined) {
    const sentence = `${label(worst.who)}${worst.isQuote ? ':' : ''} ${plain(worst.text, 200)}`
    const more = troubles.length > 1 ? ` · ${troubles.length - 1} more` : ''
    if (worst.isAlarm) return [worst.kind, sentence + more, worst.who]
    return [worst.kind, `${counted(troubles.length, 'problem')} · ${sentence}`]
  }

  const absences = absencesIn(viewModel)
  if (absences !== '') return ['warn', absences]
  if (viewModel.run) return ['good', viewModel.run.title]
  return ['good', verdictOf({ ...props, troubles })[0] === 'good' ? 'All is well' : '']
}

function absencesIn({ nodes }: ViewModel): string {
  const texts = (['evasive', 'silent', 'asleep', 'crashed'] as const).flatMap((wanted) => {
    const { length } = nodes.filter(
      ({ condition, kind }) => condition === wanted && kind !== 'browser',
    )
    return length > 0 ? `${length} ${CONDITIONS[wanted]}` : []
  })
  const dead = nodes.flatMap(({ name, death }) => (death ? label(name, 20) : []))
  return (dead.length > 0 ? [goneText(dead), ...texts] : texts).join(', ')
}

function goneText(names: readonly string[]): string {
  if (names.length > 2) return `${names.length} nodes are gone`
  return `${names.join(' and ')} ${names.length === 1 ? 'is' : 'are'} gone`
}
