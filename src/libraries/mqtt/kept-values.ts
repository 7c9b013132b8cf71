// The values with `keepMs`. They belong to the name of a node, because a sensor is a new node each
// time it wakes.
// Spec: mqtt.md.

import { isEqual, type Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Description } from '../../../protocol/descriptions/descriptions.ts'
import { type BridgedValue, encodeValue } from '../../../protocol/mqtt/payloads.ts'
import { ROOT } from '../../../protocol/mqtt/topics.ts'
import { type Actor, type ResettableTimer, Rights, type Scope } from '../kit.ts'
import type { BridgeReports } from './problem-reports.ts'

const BYTES_MAX = 16_777_216
/** The approximate memory overhead of a value, excluding its key and its payload. */
const VALUE_BYTES = 512

/** The kept values of one name. */
export interface Kept {
  /** The node that most recently set one of these values. */
  readonly uuid: Uuid
  /** When the last node with this name exited; NEVER while one is present. */
  readonly goneAt: number
  readonly values: ReadonlyMap<string, BridgedValue>
  /** Undefined if the values were read from the broker. */
  readonly hints: ReadonlyMap<string, unknown> | undefined
  readonly description: Description | undefined
}

/** The node that has set a value. */
export interface Setter {
  readonly uuid: Uuid
  readonly name: string
  /**
   * Its device, for permission checks. Missing if the value was read from the broker, which does
   * not record it.
   */
  readonly actor?: Actor
}

interface Entry {
  readonly actor: Actor | undefined
  readonly value: BridgedValue
  readonly uuid: Uuid
  readonly bytes: number
  goneAt: number
}

interface ValuesOfName {
  uuid: Uuid
  hints?: ReadonlyMap<string, unknown>
  /** The last one that arrived. A sensor may sleep again before it is asked. */
  description?: Description
  readonly entries: Map<string, Entry>
}

/** The kept values of a site. */
export class KeptValues {
  readonly #scope: Scope
  readonly #reports: BridgeReports
  readonly #onChange: (name: string) => void
  /** In the order in which they were last set. */
  readonly #byName = new Map<string, ValuesOfName>()
  readonly #expiry: ResettableTimer
  #bytes = 0

  constructor(scope: Scope, reports: BridgeReports, onChange: (name: string) => void) {
    this.#scope = scope
    this.#reports = reports
    this.#onChange = onChange
    this.#expiry = scope.timer(() => this.#expire())
    scope.own(Rights.of(scope.lyre).watch(() => this.#dropForbidden()))
  }

  get isEmpty(): boolean {
    return this.#byName.size === 0
  }

  names(): Iterable<string> {
    return this.#byName.keys()
  }

  get(name: string): Kept | undefined {
    const named = this.#byName.get(name)
    if (named === undefined) return undefined
    const { uuid, hints, description, entries } = named
    const values = new Map(Array.from(entries, ([key, { value }]) => [key, value]))
    return { uuid, hints, description, values, goneAt: goneAtOf(named) }
  }

  /** Replaces the value of a key. A value without `keepMs` only deletes the old one. */
  set(
    { uuid, name, actor }: Setter,
    key: string,
    value: BridgedValue | undefined,
    goneAt = NEVER,
  ): void {
    const former = this.#byName.get(name)
    this.#delete(name, key)
    if (value === undefined || value.keepMs === 0 || !this.#allows(actor, key)) return
    const named = former ?? { uuid, entries: new Map() }
    const bytes = VALUE_BYTES + key.length + payloadOf(value).length
    named.uuid = uuid
    named.entries.set(key, { value, uuid, actor, bytes, goneAt })
    this.#byName.delete(name)
    this.#byName.set(name, named)
    this.#bytes += bytes
    this.#expiry.by(goneAt + value.keepMs)
    this.#onChange(name)
    this.#evict()
  }

  /**
   * Sets a value that has arrived indirectly, such as from the broker, unless a newer one is known.
   * @param doubtMs the most by which `value.ageMs` may understate the real age.
   */
  offer(setter: Setter, key: string, value: BridgedValue, goneAt: number, doubtMs: number): void {
    const known = this.#byName.get(setter.name)?.entries.get(key)
    if (known !== undefined && known.value.ageMs < value.ageMs + doubtMs) return
    if (known?.uuid === setter.uuid && isEqual(payloadOf(known.value), payloadOf(value))) return
    if (goneAt + value.keepMs > this.#scope.lyre.clock.now()) this.set(setter, key, value, goneAt)
  }

  /**
   * Starts the `keepMs` countdown of this node's values. Its hints disappear when it exits, so a
   * copy is kept here.
   */
  handleExit(
    { uuid, name }: Setter,
    hints: ReadonlyMap<string, unknown>,
    description?: Description,
  ): void {
    const named = this.#byName.get(name)
    if (named === undefined) return
    if (named.uuid === uuid) named.hints = hints
    if (named.uuid === uuid && description !== undefined) named.description = description
    for (const entry of named.entries.values()) {
      if (entry.uuid !== uuid || entry.goneAt !== NEVER) continue
      entry.goneAt = this.#scope.lyre.clock.now()
      this.#expiry.by(entry.goneAt + entry.value.keepMs)
    }
    this.#onChange(name)
  }

  /** Deletes the values of a name, except those with these keys. */
  drop(name: string, except: Pick<ReadonlySet<string>, 'has'> = new Set()): void {
    for (const key of this.#byName.get(name)?.entries.keys() ?? []) {
      if (!except.has(key)) this.#delete(name, key)
    }
  }

  #delete(name: string, key: string): void {
    const entries = this.#byName.get(name)?.entries
    const entry = entries?.get(key)
    if (entries === undefined || entry === undefined) return
    entries.delete(key)
    this.#bytes -= entry.bytes
    if (entries.size === 0) this.#byName.delete(name)
    this.#onChange(name)
  }

  #allows(actor: Actor | undefined, key: string): boolean {
    const right = key.startsWith(`${ROOT}/`) ? 'join' : 'set'
    return actor === undefined || Rights.of(this.#scope.lyre).allows(actor, right, key)
  }

  #dropForbidden(): void {
    for (const [name, { entries }] of this.#byName) {
      for (const [key, { actor }] of entries) if (!this.#allows(actor, key)) this.#delete(name, key)
    }
  }

  #expire(): void {
    const now = this.#scope.lyre.clock.now()
    for (const [name, { entries }] of this.#byName) {
      for (const [key, { goneAt, value }] of entries) {
        if (goneAt + value.keepMs <= now) this.#delete(name, key)
        else this.#expiry.by(goneAt + value.keepMs)
      }
    }
  }

  #evict(): void {
    for (const [name, named] of this.#byName) {
      if (this.#bytes <= BYTES_MAX) return
      if (goneAtOf(named) === NEVER) continue
      this.drop(name)
      const text = `the values of ${name} are deleted before their keepMs ends, because kept values take more than 16 MiB: shorten keepMs, and give each sensor a name that stays`
      this.#reports.warn('mqtt-limit', text, 'kept values')
    }
  }
}

function goneAtOf({ entries }: ValuesOfName): number {
  return [...entries.values()].reduce((at, { goneAt }) => Math.max(at, goneAt), -Infinity)
}

function payloadOf(value: BridgedValue): Uint8Array {
  return encodeValue(value, 0).payload
}
