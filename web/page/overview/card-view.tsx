// The card of a machine, or of a node without one.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { formatCompactAge } from '../../../src/base/durations.ts'
import type { ViewNode } from '../../shared/view-model.ts'
import { Controls } from '../controls/controls-loader.tsx'
import { isQuiet } from '../node-conditions.ts'
import { operatorOf } from '../operations/operations-state.ts'
import { Clipped, Dot, Icon, type PaneProps, Unbroken } from '../shared-components.tsx'
import { CONDITIONS, counted, label, plain, rolesOf } from '../text-formatting.ts'
import { CardReading } from './card-reading.tsx'
import { type Card, shortNameOf } from './cards.ts'
import type { Trouble } from './problems.ts'
import type { Program } from './programs.ts'

/** The most chips of each kind on a card. The node's details show the others. */
const CHIPS_MAX = 6

type CardProps = PaneProps & { readonly card: Card }

export function CardView(props: CardProps): VNode {
  const { pageState, viewModel, card } = props
  const { name, machine, programs, gone, readings, hiddenCount, troubles } = card
  const showAll = (): void => {
    pageState.table.filter = name
    pageState.change({ pane: 'values' })
  }

  return (
    <li class={`card ${troubles[0] ? `is-${troubles[0].kind}` : ''}`} tabIndex={-1}>
      <Heading {...props} />
      {readings.length > 0 && (
        <div class="readings">
          {readings.map((reading) => (
            <CardReading key={reading.row.id} {...props} {...reading} />
          ))}
        </div>
      )}
      {hiddenCount > 0 && (
        <button type="button" class="link all" onClick={showAll}>
          {counted(hiddenCount, 'more value')}
        </button>
      )}
      {programs
        .filter(({ controls }) => controls.length > 0)
        .map((program) => (
          <Controls key={program.key} pageState={pageState} program={program} />
        ))}
      {gone.map(({ key, node }) => (
        <button key={key} type="button" class="link gone" onClick={() => pageState.choose(node.id)}>
          <Dot {...node} />
          <bdi>
            {label(shortNameOf(node))} {departureOf(node, viewModel.now)}
          </bdi>
        </button>
      ))}
      <Chips {...props} />
      {[...new Set(programs.flatMap(({ advice }) => advice))].map((text) => (
        <small key={text}>No form or control for {plain(text)}</small>
      ))}
      {machine ? (
        <ProgramLinks {...props} />
      ) : (
        programs[0] && <Facts {...props} program={programs[0]} />
      )}
    </li>
  )
}

function Heading({
  pageState,
  card: { name, machine, programs, gone, troubles },
}: CardProps): VNode {
  // A machine is as well as the best of its programs.
  const nodes = [...programs, ...gone].map(({ node }) => node)
  const node = nodes.find(({ condition }) => condition === 'here') ?? nodes[0]
  const { condition = 'gone' } = node ?? {}
  const title = (
    <>
      <Dot condition={condition} kind={machine || !node ? 'program' : node.kind} />
      <Clipped text={label(name, 255)} />
    </>
  )

  const [worst] = troubles.filter(({ kind }) => !machine || kind !== 'note')
  const noun = worst?.kind === 'bad' ? 'problem' : 'warning'
  const count = troubles.filter(({ kind }) => kind === worst?.kind).length
  const alarms = troubles.filter(({ isAlarm }) => isAlarm)
  const state =
    absenceOf(condition, programs) ?? (worst && alarms.length === 0 && counted(count, noun))

  return (
    <div class="heading">
      <h3 title={machine ? `This machine has ${rolesOf(machine.roles)}` : label(name, 255)}>
        {machine || !node ? (
          title
        ) : (
          <button type="button" class="link" onClick={() => pageState.choose(node.id)}>
            {title}
          </button>
        )}
      </h3>
      {alarms.length > 0 && <Alarms alarms={alarms} cardName={name} />}
      {state && <span class="severity">{state}</span>}
    </div>
  )
}

/** @param condition that of the card's best program. */
function absenceOf(
  condition: ViewNode['condition'],
  programs: readonly Program[],
): string | undefined {
  const quiet = programs.filter(({ node }) => isQuiet(node))
  if (quiet.length === 0) return condition === 'here' ? undefined : CONDITIONS[condition]
  if (condition !== 'here') return CONDITIONS.silent
  const who = quiet.length === 1 ? label(shortNameOf(quiet[0]!.node), 12) : quiet.length
  return `${who} ${CONDITIONS.silent}`
}

/** They share the line of the heading until a tap, so that no control moves under a finger. */
function Alarms(props: { readonly alarms: readonly Trouble[]; readonly cardName: string }): VNode {
  const { alarms, cardName } = props
  const [isOpen, setIsOpen] = useState(false)
  const textOf = ({ who, text }: Trouble): string =>
    plain(who === cardName ? text : `${who.replace(`${cardName}/`, '')}: ${text}`, 1_000)

  return (
    <button type="button" class="alarm" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
      <Icon name="alert" />
      <span class="texts">
        {alarms.map((alarm, index) => (
          <span key={alarm.who + alarm.text} data-alarm={alarm.who}>
            {index > 0 && !isOpen && ' · '}
            {textOf(alarm)}
          </span>
        ))}
      </span>
      {alarms.length > 1 && !isOpen && <span class="count">+{alarms.length - 1}</span>}
    </button>
  )
}

function Chips({ pageState, viewModel, card: { programs } }: CardProps): VNode | null {
  const duties = [
    ...new Map(programs.flatMap(({ duties }) => duties).map((one) => [one.text, one])).values(),
  ]
  const methods = programs.flatMap(({ node, methods }) => methods.map((one) => ({ ...one, node })))
  if (duties.length + methods.length === 0) return null
  const restCount = Math.max(0, duties.length - CHIPS_MAX) + Math.max(0, methods.length - CHIPS_MAX)

  return (
    <ul class="chips">
      {duties.slice(0, CHIPS_MAX).map(({ text, isLeading }) => (
        <li key={text} class={isLeading ? 'duty leading' : 'duty'}>
          <Unbroken text={label(text)} />
        </li>
      ))}
      {methods.slice(0, CHIPS_MAX).map(({ service, method, node }) => {
        const name = method === undefined ? service : `${service}.${method}`
        const target = { uuid: node.id, name: node.name }
        const isShared = methods.some((one) => one.service === service && one.node !== node)
        return (
          <li key={`${name} ${node.name}`}>
            <button
              type="button"
              disabled={!viewModel.canAct || !pageState.isConnected || node.condition !== 'here'}
              onClick={() => operatorOf(pageState).prepareCall(service, target, method)}
            >
              <Icon name="play" />
              <bdi>{label(isShared ? `${name} (${shortNameOf(node)})` : name)}</bdi>
            </button>
          </li>
        )
      })}
      {restCount > 0 && <li class="duty">{restCount} more</li>}
    </ul>
  )
}

/** The programs of a machine, each of which opens its details. */
function ProgramLinks({ pageState, viewModel, card: { programs } }: CardProps): VNode {
  const versions = new Set(programs.flatMap(({ status }) => status?.version ?? []))
  return (
    <small class="facts programs">
      {programs.map((program) => (
        <button
          key={program.key}
          type="button"
          class="link"
          title={[program.node.name, ...factsOf(program, viewModel.now)]
            .map((it) => label(it, 255))
            .join(' · ')}
          onClick={() => pageState.choose(program.node.id)}
        >
          <Dot {...program.node} />
          <bdi>{label(shortNameOf(program.node))}</bdi>
        </button>
      ))}
      {[...versions].map((version) => (
        <span key={version}>version {label(version, 24)}</span>
      ))}
    </small>
  )
}

function Facts({ viewModel, program }: PaneProps & { readonly program: Program }): VNode {
  const { device } = program.node
  return (
    <small class="facts">
      {device && (
        <span class="device" title={`This device has ${rolesOf(device.roles)}`}>
          on <Unbroken text={label(device.name)} />
          {' · '}
        </span>
      )}
      {factsOf(program, viewModel.now).join(' · ')}
    </small>
  )
}

function departureOf({ death }: ViewNode, now: number): string {
  return death
    ? `${death.hasLeft ? 'stopped' : 'lost'} ${formatCompactAge(now - death.at)} ago`
    : ''
}

function factsOf({ node, status }: Program, now: number): string[] {
  const { death, kind, groups } = node
  if (death) return [departureOf(node, now)]
  const { startedAt = null, version = null } = status ?? {}
  return [
    { host: 'serves this page', browser: 'browser', program: '' }[kind],
    startedAt === null ? '' : `up ${formatCompactAge(now - startedAt)}`,
    version === null ? '' : `version ${label(version, 24)}`,
    status?.state === 'unknown' ? 'reports no status' : '',
    kind === 'host' || groups.length === 0 ? '' : `in ${plain(groups.join(', '), 60)}`,
  ].filter(Boolean)
}
