// The card of one node.

import type { VNode } from 'preact'
import type { ValueRow } from '../../shared/values.ts'
import { Controls } from '../controls/controls-loader.tsx'
import { operatorOf } from '../operations/operations-state.ts'
import { Clipped, Dot, Icon, type PaneProps, Quantity, Unbroken } from '../shared-components.tsx'
import { age, CONDITIONS, counted, formatted, label, plain, rolesOf } from '../text-formatting.ts'
import { type Card, READINGS_MAX } from './cards.ts'

/** The most chips of each kind on a card. The node's details show the others. */
const CHIPS_MAX = 6
/** An older reading shows its age. */
const FRESH_MS = 60_000
/** Values with more characters use a smaller font. */
const SHORT_VALUE = 9

type CardProps = PaneProps & { readonly card: Card }

export function NodeCard(props: CardProps): VNode {
  const { pageState, card } = props
  const { node, troubles, readings } = card
  const showAll = (): void => {
    pageState.table.filter = node.name
    pageState.change({ pane: 'values' })
  }

  return (
    <li class={`card ${troubles[0] ? `is-${troubles[0].kind}` : ''} ${node.death ? 'dead' : ''}`}>
      <div class="heading">
        <h3>
          <button
            type="button"
            class="link"
            title={label(node.name, 255)}
            onClick={() => pageState.choose(node.id)}
          >
            <Dot {...node} />
            <Clipped text={label(node.name, 255)} />
          </button>
        </h3>
        {(troubles.length > 0 || node.condition !== 'here') && (
          <span class="severity">
            {node.condition === 'here'
              ? counted(troubles.length, troubles[0]?.kind === 'bad' ? 'problem' : 'warning')
              : CONDITIONS[node.condition]}
          </span>
        )}
      </div>
      {card.controls.length > 0 && <Controls {...props} />}
      {readings.slice(0, READINGS_MAX).map((row) => (
        <Reading key={row.id} {...props} row={row} />
      ))}
      {readings.length > READINGS_MAX && (
        <button type="button" class="link all" onClick={showAll}>
          All {card.rows.length} values
        </button>
      )}
      <Chips {...props} />
      {card.advice.map((text) => (
        <small key={text}>No form or control for {plain(text)}</small>
      ))}
      <small class="facts">
        {node.device && (
          <span class="device" title={`This device has ${rolesOf(node.device.roles)}`}>
            on <Unbroken text={label(node.device.name)} />
            {' · '}
          </span>
        )}
        {factsOf(props).join(' · ')}
      </small>
    </li>
  )
}

function Reading({ pageState, viewModel, row }: PaneProps & { readonly row: ValueRow }): VNode {
  const { plots, sparklines } = pageState
  const ageMs = viewModel.now - row.setAt
  const text = row.wording ?? row.text
  const content = (
    <>
      <small class="key" title={label(row.key, 700)}>
        <Clipped text={label(row.title ?? row.key, 700)} />
        {ageMs > FRESH_MS && <span>{age(ageMs)} ago</span>}
      </small>{' '}
      <b class={formatted(text, row)[0].length > SHORT_VALUE ? 'long' : ''} title={plain(row.text)}>
        <Quantity text={text} format={row} />
      </b>
    </>
  )
  if (row.line === undefined) return <div class="reading">{content}</div>

  const { line, area } = sparklines.pathsOf(row.id)
  const plot = (): void => {
    if (!plots.has(row.key)) plots.toggle(row.key)
    pageState.change({ pane: 'values' })
  }

  return (
    <button type="button" class="reading" onClick={plot}>
      <span class="spoken">Plot </span>
      {content}
      <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
        <path class="area" d={area} />
        <path d={line} />
      </svg>
    </button>
  )
}

function Chips({ pageState, viewModel, card: { node, duties, methods } }: CardProps): VNode | null {
  if (duties.length + methods.length === 0) return null

  const restCount = Math.max(0, duties.length - CHIPS_MAX) + Math.max(0, methods.length - CHIPS_MAX)
  const target = { uuid: node.id, name: node.name }

  return (
    <ul class="chips">
      {duties.slice(0, CHIPS_MAX).map(({ text, isLeading }, index) => (
        <li key={index} class={isLeading ? 'duty leading' : 'duty'}>
          <Unbroken text={label(text)} />
        </li>
      ))}
      {methods.slice(0, CHIPS_MAX).map(({ service, method }) => {
        const name = method === undefined ? service : `${service}.${method}`
        return (
          <li key={name}>
            <button
              type="button"
              disabled={!viewModel.canAct}
              onClick={() => operatorOf(pageState).prepareCall(service, target, method)}
            >
              <Icon name="play" />
              <bdi>{label(name)}</bdi>
            </button>
          </li>
        )
      })}
      {restCount > 0 && <li class="duty">{restCount} more</li>}
    </ul>
  )
}

function factsOf({ viewModel: { now }, card: { node, status } }: CardProps): string[] {
  const { death, kind, groups } = node
  if (death) return [`${death.hasLeft ? 'stopped' : 'lost'} ${age(now - death.at)} ago`]
  const { startedAt = null, version = null } = status ?? {}
  return [
    { host: 'serves this page', browser: 'browser', program: '' }[kind],
    startedAt === null ? '' : `up ${age(now - startedAt)}`,
    version === null ? '' : `version ${label(version, 24)}`,
    status?.state === 'unknown' ? 'reports no status' : '',
    kind === 'host' || groups.length === 0 ? '' : `in ${plain(groups.join(', '), 60)}`,
  ].filter(Boolean)
}
