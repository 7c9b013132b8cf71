// What a program sees of a map: decoded and validated values, and their changes.

import { matches } from '../../../protocol/devices/rights.ts'
import { decodedOf, type Entry, hasValue, headOf } from '../../../protocol/maps/entry.ts'
import type { KeyValidators } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { MapEntry, ReviewedEntry } from './types.ts'

interface Watcher {
  readonly pattern: string
  readonly listener: (entry: MapEntry) => void
  /** The keys for which it was last given a value. */
  readonly shown: Set<string>
}

export class View {
  readonly #context: MapContext
  readonly #validators: KeyValidators | undefined
  readonly #watchers = new Set<Watcher>()

  constructor(context: MapContext, validators: KeyValidators | undefined) {
    this.#context = context
    this.#validators = validators
    context.scope.own(() => this.#watchers.clear())
    if (validators !== undefined) for (const entry of context.table.entries()) this.#check(entry)
  }

  get(key: string): unknown {
    const entry = this.#context.table.get(key)
    return entry && this.#visibleOf(entry)
  }

  entries(pattern: string): MapEntry[] {
    return this.#matching(pattern).flatMap((entry) => {
      const value = this.#visibleOf(entry)
      return value === undefined ? [] : this.describe(entry, value)
    })
  }

  /** Also tombstones, and invalid values. */
  review(): ReviewedEntry[] {
    const { authority } = this.#context
    return this.#matching('*').map((entry) => ({
      ...this.describe(entry, this.#isLive(entry) ? decodedOf(entry) : undefined),
      signer: headOf(entry).signer,
      isAllowed: authority.hasRuleFor(entry),
    }))
  }

  watch(pattern: string, listener: Watcher['listener']): () => void {
    const watcher = { pattern, listener, shown: new Set<string>() }
    this.#watchers.add(watcher)
    for (const entry of this.#matching(pattern)) if (hasValue(entry)) this.#show(watcher, entry)
    return () => void this.#watchers.delete(watcher)
  }

  handleChange(entry: Entry): void {
    this.#check(entry)
    for (const watcher of this.#watchers) {
      if (matches(watcher.pattern, entry.key)) this.#show(watcher, entry)
    }
  }

  describe(entry: Entry, value: unknown): MapEntry {
    const { authority, clock } = this.#context
    const { writer, writtenAt, signer } = headOf(entry)
    const name = authority.rights.nameOf({ device: signer }, writer)
    const described = { key: entry.key, value, writer: name, writtenAt }
    if (value === undefined || !Number.isFinite(entry.expiresAt)) return described
    return { ...described, expiresInMs: Math.max(1, Math.ceil(entry.expiresAt - clock.now())) }
  }

  /** Each call has a turn of its own, because a listener may throw. */
  #show(watcher: Watcher, entry: Entry): void {
    this.#context.scope.defer(() => {
      if (!this.#watchers.has(watcher)) return
      const value = this.#visibleOf(entry)
      if (value !== undefined) watcher.shown.add(entry.key)
      else if (!watcher.shown.delete(entry.key)) return
      watcher.listener(this.describe(entry, value))
    })
  }

  #matching(pattern: string): Entry[] {
    const found = [...this.#context.table.entries()].filter(({ key }) => matches(pattern, key))
    return found.sort((one, other) => (one.key < other.key ? -1 : 1))
  }

  /** The timer of an expiry may be late, for example after a sleep. */
  #isLive(entry: Entry): boolean {
    if (!hasValue(entry)) return false
    return !Number.isFinite(entry.expiresAt) || entry.expiresAt > this.#context.clock.now()
  }

  #visibleOf(entry: Entry): unknown {
    if (!this.#isLive(entry)) return undefined
    if (this.#validators === undefined) return decodedOf(entry)
    const result = this.#validators.validate(entry.key, decodedOf(entry))
    return result.failure === undefined ? result.value : undefined
  }

  /** A key without a validator is no mistake: it may be meant for another program. */
  #check(entry: Entry): void {
    if (this.#validators?.schemaOf(entry.key) === undefined) return
    const result = hasValue(entry)
      ? this.#validators.validate(entry.key, decodedOf(entry))
      : undefined
    this.#context.reports.handleValidity(entry.key, result?.failure)
  }
}
