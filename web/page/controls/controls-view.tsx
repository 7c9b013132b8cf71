// The controls of one program. The page loads this script when the first node has a control.

import { render, type VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Control } from '../../shared/controls.ts'
import { machineNameOf } from '../node-conditions.ts'
import { isOverdue, startDeadline, UNREACHABLE } from '../operations/start-deadline.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import { programKeysOf } from '../overview/program-keys.ts'
import type { Program } from '../overview/programs.ts'
import type { PageState } from '../page-state.ts'
import { label, plain } from '../text-formatting.ts'
import { ControlCalls } from './control-calls.ts'
import { Input } from './control-inputs.tsx'
import { RecentControls } from './recent-controls.ts'

export { drawSettings } from './settings-view.tsx'

/** After this time, the user is offered to cancel a call. */
const PATIENCE_MS = 3_000

export interface ControlsProps {
  readonly pageState: PageState
  readonly program: Program
}

type ControlProps = ControlsProps & { readonly control: Control }

/**
 * By program and key. They outlive their cards, so that a look at another view loses no call.
 */
const allCalls = new Map<string, Map<string, ControlCalls>>()

export const recent: RecentControls = new RecentControls()

/** Draws the controls, or removes them if `props` is undefined. */
export function draw(place: Element, props: ControlsProps | undefined): void {
  const controls = props?.program.controls.map((control) => (
    <ControlRow key={control.key} {...props} control={control} />
  ))
  render(controls, place)
}

function idOf({ program, control }: ControlProps): string {
  return `control ${program.key} ${control.key}`
}

function callsOf(props: ControlProps): ControlCalls {
  const { pageState, program, control } = props
  const ofNode = allCalls.get(program.key) ?? new Map<string, ControlCalls>()
  const known = ofNode.get(control.key)
  if (known !== undefined) return known

  const present = new Set(programKeysOf(pageState.viewModel?.nodes ?? []).values())
  for (const key of allCalls.keys()) if (!present.has(key)) allCalls.delete(key)
  const subject = `${machineNameOf(program.node)}: ${control.title}`
  const calls = new ControlCalls(
    (command) => pageState.request(command),
    () => pageState.change({}),
    (failure) => pageState.outcomes.set(idOf(props), subject, failure),
  )
  allCalls.set(program.key, ofNode.set(control.key, calls))
  return calls
}

function ControlRow(props: ControlProps): VNode {
  const { pageState, program, control } = props
  const { node, target, key, title } = control
  const calls = callsOf(props)
  const row = program.rows.find((each) => each.key === key)
  calls.callee = { node: program.node.name, machine: machineNameOf(program.node) }

  const isBusy = calls.openId !== undefined
  const isSlow = useIsSlow(calls.openId)
  const obstacle = obstacleOf(props)
  const startBy = calls.sent?.target.startBy
  const isUnreachable = startBy !== undefined && isOverdue(pageState, startBy)

  const renew = (): number | undefined =>
    control.input.kind === 'slider' && pageState.isConnected ? startDeadline(pageState) : undefined

  // A door must not open minutes after the tap, when its node returns.
  const isGone = program.node.condition === 'gone'
  useEffect(() => {
    if (isGone) calls.cancel()
  }, [isGone])

  return (
    <div class={isBusy ? 'control busy' : 'control'}>
      <fieldset aria-label={label(title)} disabled={obstacle !== undefined}>
        <Input
          control={control}
          row={row}
          isBusy={isBusy}
          isSecret={Boolean(control.isSecret || row?.isSecret)}
          send={(...args) =>
            target &&
            void calls.send({ node, ...target, startBy: startDeadline(pageState) }, args, renew)
          }
        />
      </fieldset>
      {control.description && <small>{plain(control.description, 255)}</small>}
      <small class="progress">
        <span aria-live="polite">
          {obstacle ?? (isBusy && (isSlow ? 'No answer yet…' : 'Sending…'))}
        </span>
        {isSlow && (
          <button type="button" onClick={() => calls.cancel()}>
            Cancel
          </button>
        )}
      </small>
      {isUnreachable && <p role="alert">{UNREACHABLE}</p>}
      <OutcomePlace pageState={pageState} id={idOf(props)} />
    </div>
  )
}

function useIsSlow(openId: number | undefined): boolean {
  const [slowId, setSlowId] = useState<number>()
  useEffect(() => {
    const timer = setTimeout(() => setSlowId(openId), PATIENCE_MS)
    return () => clearTimeout(timer)
  }, [openId])
  return openId !== undefined && openId === slowId
}

/** Why the control is disabled. */
function obstacleOf({ pageState, program: { node }, control }: ControlProps): string | undefined {
  const name = label(control.call)
  if (!pageState.viewModel?.canAct) return 'This page only shows.'
  if (!pageState.isConnected) return 'No connection to the server.'
  if (node.condition !== 'here') return 'The device is away.'
  if (!control.isAllowed) return `This page lacks the right to call ${name}.`
  if (!control.target) return `The device does not offer ${name}.`
  return undefined
}
