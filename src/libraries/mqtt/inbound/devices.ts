// Devices on the broker, as peers: when they enter and exit.
// Spec: devices.md.

import { filterOf, withNode } from '../../../../protocol/mqtt/device-patterns.ts'
import { type DeviceRule, rulesBehind, rulesFor } from '../../../../protocol/mqtt/device-rules.ts'
import { type DeviceReport, decodeReport } from '../../../../protocol/mqtt/devices.ts'
import { Alarm } from '../../kit.ts'
import type { Message, Session } from '../session.ts'
import { serveCommands } from './device-commands.ts'
import { DeviceValues } from './device-values.ts'
import type { Proxies } from './proxies.ts'
import type { ProxyNode } from './proxy-node.ts'

/** The name of the proxy for inbound shouts, and the first part of the names of devices. */
export const BROKER_NAME = 'mqtt'
/** How many names of absent devices are kept. */
const ABSENT_MAX = 4_096
/** A name is a slice of its topic, and keeps all of it in memory. */
const ABSENT_TOPIC_MAX = 1_024

interface Device {
  readonly proxy: ProxyNode
  readonly values: DeviceValues
  /** The rules by which it was heard. */
  readonly rules: Set<DeviceRule>
  readonly timeout: Alarm
}

/** A device or a gateway that has said that it is offline. */
interface Absence {
  /** Whether stored values were left out, which are due when it returns. */
  hasMissed: boolean
}

/** The devices of one session. */
export class Devices {
  readonly #session: Session
  readonly #proxies: Proxies
  /** By the name at the broker, as in `#absent`. */
  readonly #devices = new Map<string, Device>()
  readonly #absent = new Map<string, Absence>()
  readonly #absentGateways = new Map<DeviceRule, Absence & { readonly behind: DeviceRule[] }>()
  /** Whether the first stored messages have arrived. Those come in any order. */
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
        if (rule.role === 'gateway') this.#readGateway(rule, message, report)
        else this.#read(rule, message, report)
      })
    }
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
      // A later stored `online` repairs a message that the broker has dropped.
      if (!isStored || (type === 'online' && this.#isSettled)) this.#markPresent(node)
      this.#update(rule, message, report, isStored && !this.#isSettled)
    }
  }

  #readGateway(gateway: DeviceRule, { isStored }: Message, { type }: DeviceReport): void {
    const absence = this.#absentGateways.get(gateway)
    const behind = rulesBehind(this.#session.settings.devices, gateway)
    if (type === 'offline') {
      this.#absentGateways.set(gateway, absence ?? { hasMissed: isStored, behind })
      for (const [node, { rules }] of this.#devices) {
        if (behind.some((rule) => rules.has(rule))) this.#remove(node)
      }
    } else if (absence !== undefined) {
      this.#absentGateways.delete(gateway)
      if (absence.hasMissed) for (const rule of behind) this.#readAgain(rule, filterOf(rule.levels))
    }
  }

  #markAbsent(node: string, { topic, isStored }: Message): void {
    this.#remove(node)
    if (this.#absent.has(node) || topic.length > ABSENT_TOPIC_MAX) return
    if (this.#absent.size >= ABSENT_MAX) this.#absent.delete(this.#absent.keys().next().value ?? '')
    this.#absent.set(node, { hasMissed: isStored })
  }

  #markPresent(node: string): void {
    const absence = this.#absent.get(node)
    this.#absent.delete(node)
    if (!absence?.hasMissed) return
    for (const rule of this.#session.settings.devices) {
      const levels = rule.role === 'values' ? withNode(rule.levels, node) : undefined
      if (levels !== undefined) this.#readAgain(rule, filterOf(levels))
    }
  }

  /** Asks the broker for the stored values that were left out. */
  #readAgain(rule: DeviceRule, filter: string): void {
    const unsubscribe = this.#session.subscribe(filter, { retained: true }, (message) => {
      const report = message.isStored ? this.#decode(rule, message) : undefined
      if (report?.type === 'values' || report?.type === 'online') {
        this.#update(rule, message, report, true)
      }
    })
    void this.#session.settled().then(unsubscribe)
  }

  #update(rule: DeviceRule, message: Message, report: DeviceReport, mayBeOutdated: boolean): void {
    const { node, values, source, hasFields } = report
    const { topic, isStored } = message
    const absence = isStored ? this.#absenceOf(node, rule) : undefined
    if (absence !== undefined) {
      absence.hasMissed = true
      return
    }
    if (this.#devices.get(node)?.proxy.isLeaving) this.#remove(node)
    const device = this.#devices.get(node) ?? this.#add(node)
    if (device === undefined) return
    const { lyre, settings } = this.#session
    device.timeout.set(lyre.clock.now() + settings.deviceTimeoutMs)
    device.rules.add(rule)
    device.values.update(values, { rule, topic, source, hasFields, isStored }, mayBeOutdated)
  }

  #absenceOf(node: string, rule: DeviceRule): Absence | undefined {
    const gateways = [...this.#absentGateways.values()]
    return this.#absent.get(node) ?? gateways.find(({ behind }) => behind.includes(rule))
  }

  #add(node: string): Device | undefined {
    const session = this.#session
    const proxy = this.#proxies.create(`${BROKER_NAME}/${node}`)
    if (proxy === undefined) return undefined
    const timeout = new Alarm(session.lyre.clock, () => this.#remove(node))
    const values = new DeviceValues(session, proxy)
    const device: Device = { proxy, values, rules: new Set(), timeout }
    this.#devices.set(node, device)
    serveCommands(session, proxy.lyre, node)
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
