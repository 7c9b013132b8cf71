// Keeps the discovery messages of Home Assistant up to date during one session.
// Spec: home-assistant.md.

import {
  type Announced,
  birthTopics,
  configTopic,
  MIGRATE,
  readAnnounced,
} from '../../../protocol/mqtt/home-assistant.ts'
import { withDescribedHints } from '../../../protocol/mqtt/home-assistant-described.ts'
import {
  type DescribedNode,
  methodsInHints,
} from '../../../protocol/mqtt/home-assistant-entities.ts'
import {
  type DiscoveryPlan,
  ENTITIES_MAX,
  planDiscovery,
} from '../../../protocol/mqtt/home-assistant-plan.ts'
import { isListedValue } from '../../../protocol/mqtt/mqtt.ts'
import { isOnline } from '../../../protocol/mqtt/payloads.ts'
import { pause, ResettableTimer } from '../kit.ts'
import { HomeAssistantPace, PROCESSING_MS } from './home-assistant-rate-limiter.ts'
import { readParts } from './home-assistant-retained.ts'
import type { ExportedNode, ExportedNodes, Session } from './session.ts'

/**
 * Changes are batched for this long: Home Assistant skips the rest of a message while it still
 * works on the previous one.
 */
const GATHER_MS = 500

/**
 * What each bridge's last session announced, by node. Kept because Home Assistant remembers the
 * entities even if the broker loses them.
 */
const announcedBy = new WeakMap<ExportedNodes, ReadonlyMap<string, Announced | undefined>>()

/**
 * Announces the site's nodes, if the option `homeAssistant` is set. Resolves when the broker has
 * the announcement of each current node.
 */
export async function startHomeAssistant(session: Session): Promise<void> {
  if (!session.settings.homeAssistant || session.signal.aborted) return
  const devices = new Map<string, Device>()
  const pace = new HomeAssistantPace(session)

  const update = (name: string): void => {
    const node = session.nodes.get(name)
    if (node === undefined) {
      devices.get(name)?.handleGone(() => devices.delete(name))
      return
    }
    const device = devices.get(name) ?? new Device(session, pace, node)
    devices.set(name, device)
    device.handleChange(node)
  }

  session.scope.own(session.nodes.watch(update))
  session.scope.own(() => {
    for (const device of devices.values()) device.close()
    const announced = Array.from(devices, ([name, { confirmed }]) => [name, confirmed] as const)
    announcedBy.set(session.nodes, new Map(announced))
  })

  for (const topic of birthTopics(session.settings.discoveryPrefix)) {
    session.subscribe(topic, { retained: true }, (message) => {
      if (message.isStored || !isOnline(message)) return
      for (const device of devices.values()) device.repeat()
      pace.repeat()
    })
  }

  session.watch(`${session.settings.discoveryPrefix}/device/+/config`, ({ topic, isStored }) => {
    if (isStored) return
    for (const device of devices.values()) if (topic.startsWith(device.topicStart)) device.repeat()
  })

  for (const name of session.nodes.names()) update(name)
  for (const [name, device] of devices) device.confirmed = announcedBy.get(session.nodes)?.get(name)
  announcedBy.delete(session.nodes)
  await Promise.all(Array.from(devices.values(), (device) => device.publish()))
}

/**
 * One node as a Home Assistant device. At most one update is in flight, so that a later one cannot
 * replace a queued removal.
 */
class Device {
  /** The entities whose messages the broker has last confirmed. */
  confirmed: Announced | undefined
  /** The common prefix of the topics of its parts. */
  readonly topicStart: string
  readonly #session: Session
  readonly #pace: HomeAssistantPace
  readonly #timer: ResettableTimer
  #node: ExportedNode
  #hasHints = false
  #isHere = false
  /** Undefined until the stored messages are read. */
  #announced: Announced | undefined
  #isRepeated = false
  #isBusy = false
  /** The callback from handleGone(). Set only while the node is gone. */
  #forget: (() => void) | undefined

  constructor(session: Session, pace: HomeAssistantPace, node: ExportedNode) {
    this.#session = session
    this.#pace = pace
    this.#timer = new ResettableTimer(session.lyre.clock, () => void this.publish())
    this.#node = this.#copy(node)
    this.topicStart = this.#topicOf(0).replace(/\/config$/, '')
  }

  handleChange(node: ExportedNode): void {
    this.#forget = undefined
    // Restart the batching delay when a node returns, because its hints arrive a moment later.
    if (isBack(node) && !this.#isHere) this.#timer.clear()
    this.#isHere = isBack(node)
    this.#hasHints = node.hints !== undefined
    this.#node = this.#copy(node)
    this.#timer.within(GATHER_MS)
  }

  /** @param forget is called when the last change is published. */
  handleGone(forget: () => void): void {
    this.#isHere = false
    this.#forget = forget
    this.#timer.within(GATHER_MS)
  }

  /** Publishes all parts again in a moment. */
  repeat(): void {
    this.#isRepeated = true
    this.#timer.within(GATHER_MS)
  }

  close(): void {
    this.#timer.close()
  }

  async publish(): Promise<void> {
    const session = this.#session
    this.#timer.clear()
    if (this.#isBusy) return this.#timer.within(GATHER_MS)
    this.#isBusy = true
    let announced = this.#announced ?? (await this.#readStored())
    // Do not republish a node that is gone: it may have been deleted from the broker on purpose.
    const isRepeated = this.#isRepeated && this.#forget === undefined
    this.#isRepeated = false
    for (let isUnfinished = true; isUnfinished && !session.signal.aborted; ) {
      const plan = await this.#plan(announced, isRepeated)
      announced = plan.announced
      isUnfinished = plan.isUnfinished
      if (plan.messages.size > 0) await this.#send(plan)
      if (isUnfinished) await pause(session.lyre.clock, PROCESSING_MS, session.signal)
    }
    if (session.signal.aborted) return
    this.#announced = announced
    this.confirmed = announced
    this.#isBusy = false
    if (!this.#timer.isSet) this.#forget?.()
  }

  async #plan(former: Announced, isRepeated: boolean): Promise<DiscoveryPlan> {
    const session = this.#session
    const longestTopic = this.#topicOf(ENTITIES_MAX)
    const bytesMax = session.payloadBytesMax(longestTopic, MIGRATE)
    const plan = planDiscovery(this.#described(), former, {
      now: session.lyre.clock.now(),
      prefix: session.settings.discoveryPrefix,
      bytesMax,
      isHere: this.#isHere,
      hasHints: this.#hasHints,
      isListed: (key, group) => isListedValue(session.settings, key, group),
      isRepeated,
    })
    for (const body of [...plan.messages.values()].flat()) await session.measure(longestTopic, body)
    if (session.payloadBytesMax(longestTopic, MIGRATE) < bytesMax)
      return this.#plan(former, isRepeated)
    this.#timer.by(plan.dueAt)
    for (const problem of plan.problems) session.warn('mqtt-skipped', problem)
    return plan
  }

  async #send({ messages, isChanged, isUnfinished }: DiscoveryPlan): Promise<void> {
    await this.#pace.admit(messages.size)
    for (const [part, bodies] of messages) this.#session.retain(this.#topicOf(part), ...bodies)
    await this.#session.settled()
    // Publish the state again: Home Assistant read it before it had this entity, or with the old
    // template.
    if (isChanged && !isUnfinished) this.#pace.repeat(this.#node.name)
  }

  /** Reads the retained discovery messages, because another bridge may have announced this node. */
  async #readStored(): Promise<Announced> {
    const session = this.#session
    const parts = await readParts(session, this.#described(), session.settings.discoveryPrefix)
    if (parts.size > 0 || this.confirmed === undefined) return readAnnounced(parts)
    this.#isRepeated = true
    return this.confirmed
  }

  #topicOf(part: number): string {
    const { site, discoveryPrefix } = this.#session.settings
    return configTopic(site, this.#node.name, discoveryPrefix, part)
  }

  #copy(node: ExportedNode): ExportedNode {
    return { ...node, values: new Map(node.values), hints: new Map(node.hints) }
  }

  #described(): DescribedNode {
    const { name, methods, values, description, hints: given = new Map() } = this.#node
    const { site, calls } = this.#session.settings
    const hints = withDescribedHints({ values, hints: given }, description, calls)
    const served = isBack(this.#node) ? methods : methodsInHints(hints, calls)
    return { site, name, methods: served, values, hints }
  }
}

/**
 * Whether the node is present, and is not just an idle node with the same name. Only then does a
 * missing value mean a deleted one.
 */
function isBack({ isHere, isVisitor }: ExportedNode): boolean {
  return isHere && !isVisitor
}
