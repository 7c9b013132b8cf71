// Devices on the broker, as peers: when they enter and exit.
// Spec: devices.md.

import { filterOf, withNode } from '../../../../protocol/mqtt/device-patterns.ts'
import { type DeviceRule, rulesBehind, rulesFor } from '../../../../protocol/mqtt/device-rules.ts'
import { type DeviceReport, decodeReport } from '../../../../protocol/mqtt/devices.ts'
import { ResettableTimer } from '../../kit.ts'
import type { Message, Session } from '../session.ts'
import { serveCommands } from './device-commands.ts'
import { DeviceValues } from './device-values.ts'
import type { Proxies } from './proxies.ts'
import type { ProxyNode } from './proxy-node.ts'

/** The name of the proxy for inbound shouts, and the first part of the names of devices. */
export const BROKER_NAME = 'mqtt'
/** The size limit of each of the sets `#absent` and `#refused`. */
const ABSENT_MAX = 4_096
/**
 * The longest topic whose name is remembered. A name is a substring of its topic, and keeps the
 * whole topic in memory.
 */
const ABSENT_TOPIC_MAX = 1_024

interface Device {
  readonly proxy: ProxyNode
  readonly values: DeviceValues
  /** The rules that this device's messages have matched. */
  readonly rules: Set<DeviceRule>
  readonly timeout: ResettableTimer
}

/** The devices of one session. */
export class MqttDevices {
  readonly #session: Session
  readonly #proxies: Proxies
  /** The present devices, keyed by the name in their topics. */
  readonly #devices = new Map<string, Device>()
  /** The devices that have reported themselves offline. */
  readonly #absent = new Set<string>()
  /**
   * The gateways that have reported themselves offline, each with the rules of the devices behind
   * it.
   */
  readonly #absentGateways = new Map<DeviceRule, DeviceRule[]>()
  /** The devices that were refused because of `proxiesMax`. */
  readonly #refused = new Set<string>()
  /**
   * Whether the initial retained messages have all arrived. They come in any order, so proxies
   * start only afterwards.
   */
  #isSettled = false

  constructor(session: Session, proxies: Proxies) {
    this.#session = session
    this.#proxies = proxies
  }

  start(): void {
    const session = this.#session
    for (const rule of session.settings.devices) {
      if (rule.role === 'command' || rule.role === 'ignore') continue
      session.subscribe(filterOf(rule.levels), { retained: true }, (message) => {
        const report = this.#decode(rule, message)
        if (report === undefined) return
        if (rule.role === 'gateway') this.#readGateway(rule, report)
        else this.#read(rule, message, report)
      })
    }
    this.#proxies.onCapacity(() => void this.#admitNext())
    session.scope.own(() => {
      for (const node of this.#devices.keys()) this.#remove(node)
    })
    void session.settled().then(() => {
      this.#isSettled = true
      for (const { proxy } of this.#devices.values()) proxy.start()
    })
  }

  /** Undefined if another rule applies to the topic. */
  #decode(rule: DeviceRule, { topic, payload }: Message): DeviceReport | undefined {
    const applies = rulesFor(this.#session.settings.devices, topic).includes(rule)
    return applies ? decodeReport(rule, topic, payload) : undefined
  }

  #read(rule: DeviceRule, message: Message, report: DeviceReport): void {
    const { node, type } = report
    const { isStored } = message
    if (type === 'cleared') this.#clear(node, message.topic)
    else if (type === 'offline') this.#markAbsent(node, message)
    else {
      // A live message shows that the device is back. So does a stored `online` after startup,
      // which replaces a dropped live message.
      if (!isStored || (type === 'online' && this.#isSettled)) this.#absent.delete(node)
      const former = this.#devices.get(node)
      this.#update(rule, message, report, isStored && !this.#isSettled)
      const isNew = ![former, undefined].includes(this.#devices.get(node))
      if (isNew && (this.#isSettled || !isStored)) void this.#readDevice(node)
    }
  }

  #readGateway(gateway: DeviceRule, { type }: DeviceReport): void {
    const behind = rulesBehind(this.#session.settings.devices, gateway)
    if (type === 'offline') {
      this.#absentGateways.set(gateway, behind)
      for (const [node, { rules }] of this.#devices) {
        if (behind.some((rule) => rules.has(rule))) this.#remove(node)
      }
    } else if (this.#absentGateways.delete(gateway)) {
      for (const rule of behind) void this.#readStored(rule, filterOf(rule.levels))
    }
  }

  #markAbsent(node: string, { topic }: Message): void {
    this.#remove(node)
    this.#refused.delete(node)
    remember(this.#absent, node, topic)
  }

  /**
   * Retries the refused devices. One that has only retained messages would otherwise never get
   * another chance.
   */
  async #admitNext(): Promise<void> {
    for (const node of [...this.#refused]) {
      if (!this.#proxies.hasCapacity || this.#session.signal.aborted) return
      if (this.#refused.delete(node)) await this.#readDevice(node)
    }
  }

  /**
   * Reads the retained messages of a device that has just entered, so that it has the same values
   * as after a start of the bridge.
   */
  async #readDevice(node: string): Promise<void> {
    const reads = this.#session.settings.devices.map((rule) => {
      const levels = rule.role === 'values' ? withNode(rule.levels, node) : undefined
      return levels && this.#readStored(rule, filterOf(levels))
    })
    await Promise.all(reads)
  }

  async #readStored(rule: DeviceRule, filter: string): Promise<void> {
    const following = this.#session.follow(filter, (message) => {
      const report = message.isStored ? this.#decode(rule, message) : undefined
      if (report?.type === 'values' || report?.type === 'online') {
        // Do not overwrite live values: this may be a retained copy of the message that made the
        // device enter.
        this.#update(rule, { ...message, isRetained: false }, report, true)
      }
    })
    await following.ready
    following.close()
  }

  #update(rule: DeviceRule, message: Message, report: DeviceReport, mayBeOutdated: boolean): void {
    const { node, values, source, hasFields } = report
    const { topic, isStored, isRetained = false } = message
    if (isStored && this.#isAbsent(node, rule)) return
    if (this.#devices.get(node)?.proxy.isLeaving) this.#remove(node)
    const device = this.#devices.get(node) ?? this.#add(node, topic)
    if (device === undefined) return
    const { lyre, settings } = this.#session
    device.timeout.set(lyre.clock.now() + settings.deviceTimeoutMs)
    device.rules.add(rule)
    device.values.update(
      values,
      { rule, topic, source, hasFields, isStored, isRetained },
      mayBeOutdated,
    )
  }

  #isAbsent(node: string, rule: DeviceRule): boolean {
    return this.#absent.has(node) || [...this.#absentGateways.values()].flat().includes(rule)
  }

  #add(node: string, topic: string): Device | undefined {
    const session = this.#session
    const proxy = this.#proxies.create(`${BROKER_NAME}/${node}`)
    if (proxy === undefined) {
      if (!this.#proxies.hasCapacity) remember(this.#refused, node, topic)
      return undefined
    }
    this.#refused.delete(node)
    const timeout = new ResettableTimer(session.lyre.clock, () => this.#remove(node))
    const values = new DeviceValues(session, proxy)
    const device: Device = { proxy, values, rules: new Set(), timeout }
    this.#devices.set(node, device)
    serveCommands(session, proxy, node)
    if (this.#isSettled) proxy.start()
    return device
  }

  #clear(node: string, topic: string): void {
    const values = this.#devices.get(node)?.values
    values?.clear(topic)
    if (values?.isEmpty) this.#remove(node)
  }

  #remove(node: string): void {
    const device = this.#devices.get(node)
    this.#devices.delete(node)
    device?.timeout.close()
    device?.proxy.leave()
  }
}

function remember(names: Set<string>, node: string, topic: string): void {
  if (names.has(node) || topic.length > ABSENT_TOPIC_MAX) return
  if (names.size >= ABSENT_MAX) names.delete(names.values().next().value ?? '')
  names.add(node)
}
