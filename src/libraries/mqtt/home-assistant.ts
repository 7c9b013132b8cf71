// Keeps the discovery messages of Home Assistant up to date during one session.
// Spec: home-assistant.md.

import {
  type Announced,
  BIRTH_TOPIC,
  configTopic,
  encodeDiscovery,
  planDiscovery,
  readAnnounced,
} from '../../../protocol/mqtt/home-assistant.ts'
import type { DescribedNode } from '../../../protocol/mqtt/home-assistant-entities.ts'
import { isOnline } from '../../../protocol/mqtt/payloads.ts'
import { Alarm } from '../kit.ts'
import type { ExportedNode, Session } from './session.ts'

/** Changes wait this long for others: Home Assistant skips the rest of a message while it still works on the last one. */
const GATHER_MS = 500

/** Announces the nodes of the site, if the option `homeAssistant` is set. Resolves when the broker has the present ones. */
export async function startHomeAssistant(session: Session): Promise<void> {
  if (!session.settings.homeAssistant || session.signal.aborted) return
  const devices = new Map<string, Device>()
  const update = (name: string): void => {
    const node = session.nodes.get(name)
    if (node === undefined) {
      devices.get(name)?.handleGone(() => devices.delete(name))
      return
    }
    const device = devices.get(name) ?? new Device(session, node)
    devices.set(name, device)
    device.handleChange(node)
  }
  session.scope.own(session.nodes.watch(update))
  session.scope.own(() => {
    for (const device of devices.values()) device.close()
  })
  session.subscribe(BIRTH_TOPIC, { retained: true }, (message) => {
    if (message.isStored || !isOnline(message)) return
    for (const device of devices.values()) device.handleBirth()
  })
  for (const name of session.nodes.names()) update(name)
  await Promise.all(Array.from(devices.values(), (device) => device.publish()))
}

/** One node as a device of Home Assistant. It has one message on its way at most, so that none replaces a removal. */
class Device {
  readonly #session: Session
  readonly #topic: string
  readonly #alarm: Alarm
  /** The node when it was last here. A sensor that sleeps has lost its hints and methods. */
  #node: DescribedNode
  #wasHere = false
  #isHere = false
  /** Undefined until the stored message is read. */
  #announced: Announced | undefined
  #isRepeated = false
  #isBusy = false
  /** Set while the node is gone. */
  #forget: (() => void) | undefined

  constructor(session: Session, node: ExportedNode) {
    this.#session = session
    this.#topic = configTopic(session.settings.site, node.name)
    this.#alarm = new Alarm(session.lyre.clock, () => void this.publish())
    this.#node = this.#copy(node)
  }

  handleChange(node: ExportedNode): void {
    this.#forget = undefined
    // The hints of a node that returns follow a moment after it.
    if (node.isHere && !this.#isHere) this.#alarm.clear()
    this.#isHere = node.isHere
    if (this.#isHere || !this.#wasHere) this.#node = this.#copy(node)
    this.#wasHere ||= this.#isHere
    this.#alarm.within(GATHER_MS)
  }

  /** @param forget is called when the last change is published. */
  handleGone(forget: () => void): void {
    this.#isHere = false
    this.#forget = forget
    this.#alarm.within(GATHER_MS)
  }

  handleBirth(): void {
    // A node that is gone may have been forgotten.
    if (this.#forget !== undefined) return
    this.#isRepeated = true
    this.#alarm.within(GATHER_MS)
  }

  close(): void {
    this.#alarm.close()
  }

  async publish(): Promise<void> {
    const session = this.#session
    this.#alarm.clear()
    if (this.#isBusy) return this.#alarm.within(GATHER_MS)
    this.#isBusy = true
    const former = this.#announced ?? (await this.#readStored())
    if (session.signal.aborted) return
    if (this.#send(former)) await session.settled()
    this.#isBusy = false
    if (!this.#alarm.isSet) this.#forget?.()
  }

  /** @returns whether there was something to send. */
  #send(former: Announced): boolean {
    const session = this.#session
    const now = session.lyre.clock.now()
    const plan = planDiscovery(this.#node, former, { now, isHere: this.#isHere })
    // Kept values do not say all about a node that sleeps.
    const isIncomplete = !this.#wasHere && former.size > 0
    const announced = isIncomplete ? former : plan.announced
    const bodies = isIncomplete ? [] : [...plan.bodies]
    if (this.#isRepeated && bodies.length === 0 && announced.size > 0) {
      bodies.push(encodeDiscovery(this.#node, announced))
    }
    this.#announced = announced
    this.#isRepeated = false
    this.#alarm.by(plan.dueAt)
    if (bodies.length > 0) session.retain(this.#topic, ...bodies)
    for (const problem of plan.problems) session.warn('mqtt-skipped', problem)
    return bodies.length > 0
  }

  /** Only the broker knows what an earlier bridge has announced. */
  async #readStored(): Promise<Announced> {
    let stored: Announced = new Map()
    const unsubscribe = this.#session.subscribe(this.#topic, { retained: true }, (message) => {
      stored = readAnnounced(message)
    })
    await this.#session.settled()
    unsubscribe()
    return stored
  }

  #copy({ name, methods, values, hints }: ExportedNode): DescribedNode {
    const { site } = this.#session.settings
    return { site, name, methods, values: new Map(values), hints: new Map(hints) }
  }
}
