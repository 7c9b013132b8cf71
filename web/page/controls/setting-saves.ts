// The changes of one setting. They are saved one at a time, and only the latest of a control waits.

import type { MapCopy } from '../../client/map-replica.ts'
import { replyWithin } from '../../client/reply-timeouts.ts'
import type { ControlValue } from '../../shared/controls.ts'
import type { KeysCheck } from '../../shared/maps.ts'
import { BEAT_MS } from '../../shared/tab-protocol.ts'
import { failureOf, listNodes, type Outcome, refusalOf, write } from '../operations/map-saving.ts'
import type { Setting } from '../operations/map-settings.ts'
import { START_MS } from '../operations/start-deadline.ts'

/** How long a change can be undone. */
const UNDO_MS = 60_000

export class SettingSaves {
  /** By the property that a control changes, or undefined for the whole value. */
  readonly #outcomes = new Map<string | undefined, Outcome & { readonly version?: unknown }>()
  readonly #waiting = new Map<string | undefined, () => Promise<Outcome>>()
  /** For each control, its value before the changes that have followed each other closely. */
  readonly #formers = new Map<string | undefined, { value: unknown; readonly at: number }>()
  readonly #update: () => void
  #isSaving = false

  constructor(update: () => void) {
    this.#update = update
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

  /** @param shown the value that the control shows now. */
  async send(
    copy: MapCopy,
    setting: Setting,
    property: string | undefined,
    { shown, value }: { readonly shown: unknown; readonly value: ControlValue },
  ): Promise<void> {
    const former = this.formerOf(property, copy.get(setting.key)?.writtenAt)
    this.#formers.set(property, {
      value: former === undefined ? shown : former,
      at: performance.now(),
    })
    this.#waiting.set(property, () => {
      const others = Object(valueIn(copy, setting))
      return save(
        copy,
        setting.key,
        property === undefined ? value : { ...others, [property]: value },
      )
    })
    this.#outcomes.set(property, { kind: 'waiting', text: 'Saving…' })
    this.#update()
    if (this.#isSaving) return

    this.#isSaving = true
    for (const [name, next] of this.#waiting) {
      this.#waiting.delete(name)
      const outcome = await next().catch(failureOf)
      const version = copy.get(setting.key)?.writtenAt
      if (!this.#waiting.has(name)) this.#outcomes.set(name, { ...outcome, version })
      this.#update()
    }
    this.#isSaving = false
  }
}

/** Until the copy has caught up, a missing key may well be set, so it has no default. */
export function valueIn(copy: MapCopy, setting: Setting): unknown {
  const entry = copy.get(setting.key)
  return entry === undefined && copy.status?.isCaughtUp ? setting.default : entry?.value
}

async function save(copy: MapCopy, key: string, value: unknown): Promise<Outcome> {
  const { writtenAt: replaces = 0 } = copy.get(key) ?? {}
  const entry = { key, value, isBytes: false }

  const command = { mapCheck: copy.name, entries: [entry], timeoutMs: START_MS }
  const asked = copy.ask<KeysCheck>(command, false)
  // The check may wait behind others for a holder, so a late answer is no fault of the server.
  const late = (): Error =>
    new Error(`no answer from ${listNodes(copy.status?.holders ?? [])} has arrived. Try again.`)
  // Nothing is written yet, so a timeout leaves no doubt, and a late answer changes nothing.
  const check = await replyWithin(asked, START_MS + BEAT_MS, late).catch(({ message }: Error) =>
    Promise.reject(new Error(message)),
  )
  const refusal = refusalOf(check)
  if (refusal !== undefined) return refusal
  if (check.unknown.length > 0) {
    const text = `Not saved: ${listNodes(check.unknown)} could not check it. Try again, or use Maps in Operate.`
    return { kind: 'failed', text }
  }
  return await write(copy, { mapSet: copy.name, ...entry, keepsExpiry: true, replaces }, 'Saved')
}
