// The values of one device, and which topic has set each.
// Spec: devices.md.

import type { DeviceRule } from '../../../../protocol/mqtt/device-rules.ts'
import {
  type DeviceReport,
  lastLevelOf,
  UNKNOWN_AGE_MS,
} from '../../../../protocol/mqtt/devices.ts'
import type { Session } from '../session.ts'
import type { ProxyNode } from './proxy-node.ts'

/**
 * After the proxy has refused this many fields of one message, the remaining new fields are
 * skipped, because each refusal is slow.
 */
const REFUSED_MAX = 8

/** Where a value came from. */
export interface Origin extends Pick<DeviceReport, 'source' | 'hasFields'> {
  readonly rule: DeviceRule
  readonly topic: string
  readonly isStored: boolean
  readonly isRetained: boolean
}

/** Which topics have set a key so far. */
interface Use {
  latest: Origin
  /**
   * `short`: only the plain key is set. `long`: each topic sets its own key from longKeyOf()
   * instead. `both`: both are set.
   */
  form: 'short' | 'both' | 'long'
  /** The proxy's keys, short or long, that hold the values for this key, each with its origin. */
  readonly proxyKeys: Map<string, Origin>
}

/** Sets the values of a proxy, so that two topics do not overwrite each other. */
export class DeviceValues {
  readonly #session: Session
  readonly #proxy: ProxyNode
  readonly #uses = new Map<string, Use>()
  /**
   * The sender (`model`, `channel` and `id`) and the topic of the last payload that had both
   * `model` and `id`.
   */
  #identity: { readonly topic: string; readonly text: string } | undefined

  constructor(session: Session, proxy: ProxyNode) {
    this.#session = session
    this.#proxy = proxy
  }

  get isEmpty(): boolean {
    return this.#uses.size === 0
  }

  /**
   * @param mayBeOutdated true if these values may be stale, so that they must not replace those
   *   from live messages.
   */
  update(values: DeviceReport['values'], origin: Origin, mayBeOutdated: boolean): void {
    this.#checkIdentity(new Map(values), origin)
    let refusedCount = 0
    for (const [key, value] of values) {
      if (refusedCount >= REFUSED_MAX && !this.#uses.has(key)) continue
      const use: Use = this.#uses.get(key) ?? {
        latest: origin,
        form: 'short',
        proxyKeys: new Map(),
      }
      this.#separate(key, use, origin)
      const long = longKeyOf(key, origin)
      for (const proxyKey of { short: [key], both: [key, long], long: [long] }[use.form]) {
        if (mayBeOutdated && isNewer(use.proxyKeys.get(proxyKey), origin)) continue
        const ageMs = origin.isStored ? UNKNOWN_AGE_MS : 0
        if (!this.#set(use, proxyKey, { value, ageMs }, origin)) refusedCount++
      }
      use.latest = use.proxyKeys.get(key) ?? origin
      if (use.proxyKeys.size > 0) this.#uses.set(key, use)
      else this.#uses.delete(key)
    }
  }

  /** Deletes the values that a topic has set. */
  clear(topic: string): void {
    for (const [key, { proxyKeys }] of this.#uses) {
      for (const [proxyKey, origin] of proxyKeys) {
        if (origin.topic !== topic) continue
        this.#proxy.set(proxyKey, { value: undefined })
        proxyKeys.delete(proxyKey)
      }
      if (proxyKeys.size === 0) this.#uses.delete(key)
    }
  }

  #set(use: Use, key: string, value: { value: unknown; ageMs: number }, origin: Origin): boolean {
    const isSet = this.#proxy.set(key, value)
    if (isSet) use.proxyKeys.set(key, origin)
    else use.proxyKeys.delete(key)
    return isSet
  }

  /**
   * If two topics set the same key and may describe different things, gives each topic its own long
   * key (devices.md 1.6, 1.7).
   */
  #separate(key: string, use: Use, origin: Origin): void {
    const { latest, form } = use
    if (form === 'long' || latest.source === origin.source) return
    const areWhole = !latest.hasFields && !origin.hasFields
    const isRival = areWhole || key === 'value' || endOf(latest) === endOf(origin)
    if (!isRival && (form === 'both' || latest.rule !== origin.rule)) return
    const { lyre } = this.#proxy
    const former = lyre.ownValues().find((own) => own.key === key)
    use.form = isRival ? 'long' : 'both'
    if (isRival) {
      this.#proxy.set(key, { value: undefined })
      use.proxyKeys.delete(key)
      const text = `${latest.topic} and ${origin.topic} both set the value ${key} of ${lyre.name}, so they become ${longKeyOf(key, latest)} and ${longKeyOf(key, origin)}: to choose the names, write {node} and {key} in devices (--device)`
      this.#session.warn('mqtt-skipped', text, `topics of ${lyre.name}`)
    }
    if (former === undefined || form !== 'short') return
    this.#set(use, longKeyOf(key, latest), { value: former.value, ageMs: former.ageMs }, latest)
  }

  /**
   * Warns if several senders share a topic: a receiver may publish everything on one topic, with
   * the sender in the payload.
   */
  #checkIdentity(fields: ReadonlyMap<string, unknown>, { topic }: Origin): void {
    if (!fields.has('model') || !fields.has('id')) return
    const former = this.#identity
    const text = JSON.stringify(['model', 'channel', 'id'].map((name) => fields.get(name)))
    this.#identity = { topic, text }
    if (former?.topic !== topic || former.text === text) return
    const { name } = this.#proxy
    const advice = `several devices overwrite each other's values at ${name}: end the entry for ${topic} in devices (--device) with ={model}/{channel}/{id}`
    this.#session.warn('mqtt-skipped', advice, `senders of ${name}`)
  }
}

/**
 * Whether the `held` value may be newer than the `stored` one. The broker keeps only the latest
 * retained message of each topic.
 */
function isNewer(held: Origin | undefined, stored: Origin): boolean {
  if (held === undefined || held.isStored) return false
  return !held.isRetained || !stored.isRetained || held.topic !== stored.topic
}

function longKeyOf(key: string, { source, hasFields }: Origin): string {
  if (source === '') return key
  return hasFields ? `${source}/${key}` : source
}

/**
 * The last level of the topic without digits, so that `switch:0` and `switch:1` compare as equal.
 */
function endOf({ topic }: Origin): string {
  return lastLevelOf(topic).replace(/\d+/g, '')
}
