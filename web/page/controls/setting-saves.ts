// The changes of one setting. They are saved one at a time, and only the latest of a control waits.

import type { Field } from '../../../protocol/descriptions/fields.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import { replyWithin } from '../../client/reply-timeouts.ts'
import type { ControlValue } from '../../shared/controls.ts'
import type { KeysCheck } from '../../shared/maps.ts'
import { BEAT_MS } from '../../shared/tab-protocol.ts'
import { failureOf, listNodes, type Outcome, refusalOf, write } from '../operations/map-saving.ts'
import type { Setting } from '../operations/map-settings.ts'
import { isOverdue, START_MS, startDeadline } from '../operations/start-deadline.ts'
import { SERVER } from '../outcomes.ts'
import type { PageState } from '../page-state.ts'

/** How long a change can be undone. */
const UNDO_MS = 60_000
const LATE = new Error('the check is late')

/** What one control changes. */
export interface Part {
  /** That of its outcome. */
  readonly id: string
  readonly property?: string
  readonly title: string
  readonly field: Field
  /** What the control shows now. */
  readonly value: unknown
}

export class SettingSaves {
  /** By the property that a control changes, or undefined for the whole value. */
  readonly #outcomes = new Map<string | undefined, Outcome & { readonly version?: unknown }>()
  readonly #waiting = new Map<string | undefined, () => Promise<Outcome>>()
  /** For each control, its value before the changes that have followed each other closely. */
  readonly #formers = new Map<string | undefined, { value: unknown; readonly at: number }>()
  readonly #pageState: PageState
  #isSaving = false

  constructor(pageState: PageState) {
    this.#pageState = pageState
  }

  /** A result ends when somebody else changes the setting. */
  outcomeOf(property: string | undefined, version: number | undefined): Outcome | undefined {
    const outcome = this.#outcomes.get(property)
    return outcome?.kind === 'waiting' || outcome?.version === version ? outcome : undefined
  }

  /**
   * The value to which Undo returns. Undefined after a while, or after a change by somebody else.
   */
  formerOf(property: string | undefined, version: number | undefined): unknown {
    const { value, at = Number.NEGATIVE_INFINITY } = this.#formers.get(property) ?? {}
    const isRecent = performance.now() - at < UNDO_MS
    return isRecent && this.outcomeOf(property, version) ? value : undefined
  }

  async send(
    copy: MapCopy,
    setting: Setting,
    { id, title, property, value: shown }: Part,
    value: ControlValue,
  ): Promise<void> {
    const { outcomes } = this.#pageState
    const former = this.formerOf(property, copy.get(setting.key)?.writtenAt)
    this.#formers.set(property, {
      value: former === undefined ? shown : former,
      at: performance.now(),
    })
    this.#waiting.set(property, async () => {
      const others = Object(valueIn(copy, setting))
      const whole = property === undefined ? value : { ...others, [property]: value }
      const outcome = await save(this.#pageState, copy, setting, whole).catch(failureOf)
      const isReported = outcome.kind === 'failed' && !this.#waiting.has(property)
      if (isReported) outcomes.set(id, title, { ...outcome, hasFailed: true })
      return outcome
    })
    this.#outcomes.set(property, { kind: 'waiting', text: 'Saving…' })
    outcomes.dismiss(id)
    if (this.#isSaving) return

    this.#isSaving = true
    for (const [name, next] of this.#waiting) {
      this.#waiting.delete(name)
      const outcome = await next()
      const version = copy.get(setting.key)?.writtenAt
      if (!this.#waiting.has(name)) this.#outcomes.set(name, { ...outcome, version })
      this.#pageState.change({})
    }
    this.#isSaving = false
  }
}

/** Until the copy has caught up, a missing key may well be set, so it has no default. */
export function valueIn(copy: MapCopy, setting: Setting): unknown {
  const entry = copy.get(setting.key)
  return entry === undefined && copy.status?.isCaughtUp ? setting.default : entry?.value
}

async function save(
  pageState: PageState,
  copy: MapCopy,
  { key, field }: Setting,
  value: unknown,
): Promise<Outcome> {
  const { writtenAt: replaces = 0 } = copy.get(key) ?? {}
  const entry = { key, value, isBytes: false }

  const startBy = startDeadline(pageState)
  const command = { mapCheck: copy.name, entries: [entry], timeoutMs: START_MS }
  // Nothing is written yet, so a timeout leaves no doubt, and a late answer changes nothing.
  const asked = copy.ask<KeysCheck>(command, false)
  const check = await replyWithin(asked, START_MS + BEAT_MS, () => LATE).catch(
    (error: Error) => error,
  )
  if (check instanceof Error) {
    if (check.name === 'NetworkError' || isOverdue(pageState, startBy))
      return {
        kind: 'failed',
        text: 'The server does not answer. Nothing was saved.',
        absent: SERVER,
      }
    if (check !== LATE) return { kind: 'failed', text: `Not saved: ${check.message}` }
    // The check may wait behind others for a holder, so a late answer is no fault of the server.
    const holders = copy.status?.holders ?? []
    const text = `Not saved: no answer from ${listNodes(holders)} has arrived. Try again.`
    return { kind: 'failed', text, absent: holders.length === 1 ? holders[0] : undefined }
  }

  const refusal = refusalOf(check, field)
  if (refusal !== undefined) return refusal
  if (check.unknown.length > 0) {
    const text = `Not saved: ${listNodes(check.unknown)} could not check it. Try again, or use Maps in Operate.`
    return { kind: 'failed', text, absent: check.unknown[0] }
  }
  return await write(copy, { mapSet: copy.name, ...entry, keepsExpiry: true, replaces }, 'Saved')
}
