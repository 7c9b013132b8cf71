// Devices on the broker, as peers with values.
// Spec: devices.md.

import {
  type DeviceReport,
  decodeReport,
  deviceOf,
  lastLevelOf,
} from '../../../../protocol/mqtt/devices.ts'
import { Alarm } from '../../kit.ts'
import type { Message, Session } from '../session.ts'
import type { Proxies } from './proxies.ts'
import type { ProxyNode } from './proxy-node.ts'

/** The name of the proxy for inbound shouts, and the first part of the names of devices. */
export const BROKER_NAME = 'mqtt'
/** How many names of absent devices are kept while the stored messages arrive. */
const ABSENT_MAX = 4_096
/** After this many refused fields of a message, its further new fields are not tried: each refusal takes time. */
const REFUSED_MAX = 8

interface Device {
  readonly proxy: ProxyNode
  /** The topic that has set each key. */
  readonly topics: Map<string, string>
  readonly timeout: Alarm
}

/** The devices of one session. */
export class Devices {
  readonly #session: Session
  readonly #proxies: Proxies
  readonly #devices = new Map<string, Device>()
  /** The devices that are offline, until all stored messages have arrived. Those come in any order. */
  #absent: Set<string> | undefined = new Set()

  constructor(session: Session, proxies: Proxies) {
    this.#session = session
    this.#proxies = proxies
  }

  start(): void {
    const session = this.#session
    for (const filter of session.settings.devices) {
      session.subscribe(filter, { retained: true }, (message) => this.#read(filter, message))
    }
    session.scope.own(() => {
      for (const name of this.#devices.keys()) this.#remove(name)
    })
    void session.settled().then(() => {
      this.#absent = undefined
      for (const { proxy } of this.#devices.values()) proxy.start()
    })
  }

  #read(filter: string, { topic, payload, isStored }: Message): void {
    const name = `${BROKER_NAME}/${deviceOf(filter, topic)}`
    const report = decodeReport(topic, payload)
    if (report.type === 'cleared') this.#clear(name, topic)
    else if (report.type === 'offline') {
      this.#remove(name)
      if (this.#absent && this.#absent.size < ABSENT_MAX) this.#absent.add(name.slice(0, 256))
    } else if (!(isStored && this.#absent?.has(name))) this.#update(name, topic, report)
  }

  #update(name: string, topic: string, { values }: DeviceReport): void {
    if (this.#devices.get(name)?.proxy.isLeaving) this.#remove(name)
    const device = this.#devices.get(name) ?? this.#add(name)
    if (device === undefined) return
    const { lyre, settings } = this.#session
    device.timeout.set(lyre.clock.now() + settings.deviceTimeoutMs)
    let refusedCount = 0
    for (const [key, value] of values) {
      if (refusedCount >= REFUSED_MAX && !device.topics.has(key)) continue
      this.#checkSource(name, key, device.topics.get(key) ?? topic, topic)
      if (device.proxy.set(key, { value })) device.topics.set(key, topic)
      else {
        device.topics.delete(key)
        refusedCount++
      }
    }
  }

  /** Topics that end alike, such as `heat/state` and `humidity/state`, are about different things. */
  #checkSource(name: string, key: string, former: string, topic: string): void {
    if (former === topic || lastLevelOf(former) !== lastLevelOf(topic)) return
    const text = `${former} and ${topic} both set the value ${key} of ${name}: list only one in devices (--device), or let them end differently`
    this.#session.warn('mqtt-skipped', text, `topics of ${name}`)
  }

  #add(name: string): Device | undefined {
    const proxy = this.#proxies.create(name)
    if (proxy === undefined) return undefined
    const timeout = new Alarm(this.#session.lyre.clock, () => this.#remove(name))
    const device = { proxy, topics: new Map(), timeout }
    this.#devices.set(name, device)
    if (this.#absent === undefined) proxy.start()
    return device
  }

  #clear(name: string, topic: string): void {
    const device = this.#devices.get(name)
    if (device === undefined) return
    for (const [key, from] of device.topics) {
      if (from !== topic) continue
      device.proxy.set(key, { value: undefined })
      device.topics.delete(key)
    }
    if (device.topics.size === 0) this.#remove(name)
  }

  #remove(name: string): void {
    const device = this.#devices.get(name)
    this.#devices.delete(name)
    device?.timeout.close()
    device?.proxy.leave()
  }
}
