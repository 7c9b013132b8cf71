// The nodes of this site by name. A standby follows them too, so that it has the values of sleeping
// sensors when it takes over.
// Spec: mqtt.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Description } from '../../../protocol/descriptions/descriptions.ts'
import {
  HINT_PREFIX,
  isListedValue,
  isNodeOnline,
  isUnnamed,
  listedMethods,
  ownerAmong,
  type Presence,
} from '../../../protocol/mqtt/mqtt.ts'
import type { BridgedValue, NodeInfo } from '../../../protocol/mqtt/payloads.ts'
import {
  PROBLEM_HINTS,
  PROBLEMS_KEY,
  valueOfProblems,
} from '../../../protocol/mqtt/problems-value.ts'
import type { Sleeper } from '../../../protocol/mqtt/sleeping-nodes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { NodeStatus } from '../../../protocol/status/status.ts'
import { BRIDGED_HEADER, ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { Lyre, Scope, ValueEvent } from '../kit.ts'
import { type Server, watchDescriptions, watchServers } from '../services/index.ts'
import { KeptValues, type Setter } from './kept-values.ts'
import type { BridgeSettings } from './options.ts'
import type { BridgeReports } from './problem-reports.ts'
import type { ExportedNode, ExportedNodes } from './session.ts'
import { meetSiteBridges, type SiteBridges } from './site-bridges.ts'

/**
 * How long a waking sensor has to set its kept values again before they are deleted. Otherwise
 * subscribers see `null` at each wake.
 */
const WAKING_MS = 10_000
/** The uncertainty of an age that is read from the broker, which counts in whole seconds. */
const STORED_DOUBT_MS = 1_000

/** A node that is here. */
interface Member extends Setter {
  readonly values: Map<string, BridgedValue>
  readonly hints: Map<string, unknown>
  methods: NodeInfo['methods']
  description?: Description
  /** The node's problems as a value. Undefined until the node has reported them. */
  problems?: BridgedValue
  /**
   * Cancels the node's WAKING_MS timer. Undefined while the node is a visitor: one that has had no
   * listed value, method or hint.
   */
  cancel?: () => void
  /** Whether WAKING_MS has passed. */
  isAwake?: boolean
  /**
   * Whether forget() was called while the node was silent, and the node has not been heard since.
   */
  isForgotten?: boolean
}

type State = Pick<ExportedNode, 'values' | 'hints'>

/** Tracks the peers of the bridge's listener node. */
export class SiteNodes implements ExportedNodes {
  readonly #scope: Scope
  readonly #listener: Lyre
  readonly #settings: BridgeSettings
  readonly #reports: BridgeReports
  readonly #byUuid = new Map<Uuid, Member>()
  /** In the order in which they entered. */
  readonly #byName = new Map<string, Member[]>()
  readonly #kept: KeptValues
  readonly #siteBridges: SiteBridges
  readonly #changed = new Set<string>()
  readonly #watchers = new Set<(name: string) => void>()
  readonly #checks = new Map<string, () => void>()

  constructor(scope: Scope, listener: Lyre, settings: BridgeSettings, reports: BridgeReports) {
    this.#scope = scope
    this.#listener = listener
    this.#settings = settings
    this.#reports = reports
    this.#kept = new KeptValues(scope, reports, (name) => this.#touch({ name }))
    this.#siteBridges = meetSiteBridges(scope, settings, (name) => this.#handleForgotten(name))
    listener.on('enter', ({ peer }) => this.#handleEnter(peer))
    listener.on('exit', ({ peer }) => this.#handleExit(peer))
    listener.on('heard', ({ peer }) => this.#handleHeard(peer))
    for (const type of ['join', 'leave', 'silent'] as const) {
      listener.on(type, ({ peer }: { readonly peer: Peer }) =>
        this.#touch(this.#byUuid.get(peer.uuid)),
      )
    }
    listener.on('value', (event) => this.#handleValue(event))
    if (settings.calls.length > 0) watchServers(listener, (servers) => this.#handleServers(servers))
    if (settings.homeAssistant) this.#followDescriptions()
    if (!isListedValue(settings, PROBLEMS_KEY, undefined)) return
    const watch = listener.watchStatus().on('change', ({ peer: { uuid } }) => {
      const status = watch.list().find(({ peer }) => peer.uuid === uuid)
      if (status?.state === 'known') this.#handleProblems(uuid, status)
    })
  }

  get hasKeptValues(): boolean {
    return !this.#kept.isEmpty
  }

  names(): string[] {
    const here = [...this.#byName.keys()].filter((name) => this.#ownerOf(name) !== undefined)
    return [...new Set([...here, ...this.#kept.names()])]
  }

  get(name: string): ExportedNode | undefined {
    const member = this.#ownerOf(name)
    const kept = this.#kept.get(name)
    if (member === undefined) {
      return kept && { ...kept, name, isOnline: true, isHere: false, groups: [], methods: {} }
    }

    const { uuid, methods } = member
    const peer = this.#listener.peer(uuid)
    const presence = this.#presenceOf(member)

    // The later layer wins. Kept values override a silent node's values, because a later run of
    // that node may have set them.
    const layers = presence === 'answering' ? [kept, member] : [member, kept]
    const isWaking = kept !== undefined && kept.uuid !== uuid && member.hints.size === 0
    const { values, hints } = withProblems(member.problems, peer, {
      values: kept ? new Map(layers.flatMap((layer) => [...(layer?.values ?? [])])) : member.values,
      hints: isWaking ? kept.hints : member.hints,
    })

    const isOnline = isNodeOnline(presence, values.values())
    const groups = this.#settings.groups.filter((group) => peer?.groups.includes(group))
    const isVisitor = member.cancel === undefined
    const description = member.description ?? kept?.description

    return {
      name,
      uuid,
      isOnline,
      isHere: true,
      isVisitor,
      groups,
      methods,
      values,
      hints,
      description,
    }
  }

  watch(watcher: (name: string) => void): () => void {
    this.#watchers.add(watcher)
    return () => void this.#watchers.delete(watcher)
  }

  /**
   * Records the values of a node that has already exited, and that the listener node may never have
   * met.
   */
  handleVisit(setter: Setter, { goneMs, values }: Sleeper): void {
    const hints = new Map<string, unknown>()
    for (const [key, { value }] of values) this.#handleHint(hints, key, value)
    const listed = [...values].filter(([key, { group }]) =>
      isListedValue(this.#settings, key, group),
    )
    this.#offer(setter, { goneMs, values: new Map(listed) }, 0)
    if (!this.#byUuid.has(setter.uuid)) this.#kept.handleExit(setter, hints)
  }

  /**
   * Adopts the values that another bridge left on the broker. Unlisted values are included, because
   * they may exist nowhere else.
   */
  adopt(setter: Setter, sleeper: Sleeper): void {
    if (!this.isAwake(setter.name)) this.#offer(setter, sleeper, STORED_DOUBT_MS)
  }

  /**
   * Whether a node answers and is past WAKING_MS, so that kept values from its earlier runs no
   * longer count.
   */
  isAwake(name: string): boolean {
    const owner = this.#ownerOf(name)
    return owner?.isAwake === true && this.#presenceOf(owner) === 'answering'
  }

  /**
   * Forgets a node that is gone or silent, with its kept values, also at the other bridges of the
   * site.
   */
  forget(name: string): void {
    this.#handleForgotten(name)
    this.#siteBridges.sendForgotten(name)
  }

  /** Warns of a peer whose values, shouts or methods are listed, but which has no name. */
  skip(peer: Peer): void {
    if (Object.hasOwn(peer.headers, BRIDGED_HEADER)) return
    const text = `the node ${peer.name} has no name, so nothing of it crosses to MQTT: set its option name (--name)`
    this.#reports.warn('mqtt-skipped', text)
  }

  /**
   * Whether a peer's shouts are exported, even under a shared name. Notifies watchers first, so a
   * node is announced before it shouts.
   */
  admitsShout(peer: Peer): boolean {
    if (this.#changed.size > 0) this.#notify()
    if (this.#byUuid.has(peer.uuid)) return true
    this.skip(peer)
    return false
  }

  #offer(setter: Setter, { goneMs, values }: Sleeper, doubtMs: number): void {
    const goneAt = this.#listener.clock.now() - goneMs
    for (const [key, value] of values) {
      this.#kept.offer(setter, key, this.#ageing(value), goneAt, doubtMs)
    }
  }

  #ownerOf(name: string): Member | undefined {
    const members = this.#byName.get(name)?.filter(({ isForgotten }) => !isForgotten) ?? []
    return ownerAmong(members, (member) => this.#presenceOf(member), isIdle)
  }

  #presenceOf({ uuid }: Member): Presence {
    const state = this.#listener.peer(uuid)?.state ?? 'gone'
    return state === 'gone' || state === 'silent' ? state : 'answering'
  }

  #handleEnter(peer: Peer): void {
    const { uuid, name, headers } = peer
    if (isUnnamed(peer) || Object.hasOwn(headers, BRIDGED_HEADER)) return
    const member: Member = {
      uuid,
      name,
      actor: peer,
      values: new Map(),
      hints: new Map(),
      methods: {},
    }
    const namesakes = this.#byName.get(name) ?? []
    this.#byUuid.set(uuid, member)
    this.#byName.set(name, [...namesakes, member])
    this.#touch(member)
    if (namesakes.length > 0) this.#checkLater(name)
  }

  /**
   * `lyre chat` and the like may share a sensor's name, so only a node with a listed value, method
   * or hint can end kept values.
   */
  #handleChange(member: Member): void {
    const { name } = member
    this.#touch(member)
    if (isIdle(member) && member.hints.size === 0) return
    member.cancel ??= this.#scope.after(WAKING_MS, () => {
      member.isAwake = true
      if (this.isAwake(name) && this.#ownerOf(name) === member) this.#kept.drop(name, member.values)
    })
  }

  #handleHeard({ uuid }: Peer): void {
    const member = this.#byUuid.get(uuid)
    if (member !== undefined) member.isForgotten = false
    this.#touch(member)
  }

  #handleForgotten(name: string): void {
    this.#kept.drop(name)
    for (const member of this.#byName.get(name) ?? []) {
      member.isForgotten = this.#presenceOf(member) === 'silent'
    }
    this.#touch({ name })
  }

  #handleExit({ uuid }: Peer): void {
    const member = this.#byUuid.get(uuid)
    if (member === undefined) return
    const rest = this.#byName.get(member.name)?.filter((other) => other !== member) ?? []
    member.cancel?.()
    this.#byUuid.delete(uuid)
    if (rest.length > 0) this.#byName.set(member.name, rest)
    else this.#byName.delete(member.name)
    this.#kept.handleExit(member, member.hints, member.description)
    this.#touch(member)
  }

  /**
   * Warns of a duplicate name, but only after the silent timeout, when a node that has lost power
   * no longer counts as entered.
   */
  #checkLater(name: string): void {
    const listener = this.#listener
    const check = () => {
      this.#checks.delete(name)
      const count = listener.peersByName(name).filter(({ state }) => state === 'entered').length
      if (count < 2) return
      const text = `${count} nodes have the name ${name}, and the values and methods of only one cross to MQTT: give each a name of its own`
      this.#reports.warn('mqtt-skipped', text)
    }
    this.#checks.get(name)?.()
    this.#checks.set(name, this.#scope.after(listener.timeouts.silentTimeoutMs + 1_000, check))
  }

  #handleValue({ peer, key, value, group, keepMs, ageMs }: ValueEvent): void {
    const member = this.#byUuid.get(peer.uuid)
    const isListed = value !== undefined && isListedValue(this.#settings, key, group)
    if (member === undefined) {
      if (isListed) this.skip(peer)
      return
    }
    if (this.#presenceOf(member) === 'gone') return
    const listed = isListed ? this.#ageing({ value, group, keepMs, ageMs }) : undefined
    if (listed !== undefined || member.values.has(key)) this.#kept.set(member, key, listed)
    if (listed === undefined) member.values.delete(key)
    else member.values.set(key, listed)
    this.#handleHint(member.hints, key, value)
    this.#handleChange(member)
  }

  #followDescriptions(): void {
    const watch = watchDescriptions(this.#listener, ({ uuid }) => {
      const member = this.#byUuid.get(uuid)
      const description = watch.get(uuid)
      // The entities of a node that exits have to stay as they are.
      if (member === undefined || description === undefined) return
      member.description = description
      this.#touch(member)
    })
  }

  #handleHint(hints: Map<string, unknown>, key: string, value: unknown): void {
    if (!this.#settings.homeAssistant || !key.startsWith(HINT_PREFIX)) return
    if (value === undefined) hints.delete(key.slice(HINT_PREFIX.length))
    else hints.set(key.slice(HINT_PREFIX.length), value)
  }

  /** A copy whose `ageMs` keeps growing with the clock. */
  #ageing({ ageMs, ...rest }: BridgedValue): BridgedValue {
    const { clock } = this.#listener
    const setAt = clock.now() - ageMs
    return {
      ...rest,
      get ageMs() {
        return clock.now() - setAt
      },
    }
  }

  #handleProblems(
    uuid: Uuid,
    { problems, omittedCount }: Pick<NodeStatus, 'problems' | 'omittedCount'>,
  ): void {
    const member = this.#byUuid.get(uuid)
    const value = valueOfProblems(problems, omittedCount)
    if (member === undefined || JSON.stringify(value) === JSON.stringify(member.problems?.value))
      return
    member.problems = { value, group: undefined, keepMs: 0, ageMs: 0 }
    this.#touch(member)
  }

  #handleServers(servers: readonly Server[]): void {
    const byUuid = new Map(servers.map((server) => [server.peer.uuid, server]))
    for (const member of this.#byUuid.values()) {
      const { services = [], methods = {} } = byUuid.get(member.uuid) ?? {}
      const listed = listedMethods(this.#settings.calls, services, methods)
      if (JSON.stringify(listed) === JSON.stringify(member.methods)) continue
      member.methods = listed
      this.#handleChange(member)
    }
    for (const { peer, services, methods } of servers) {
      const listed = isUnnamed(peer) ? listedMethods(this.#settings.calls, services, methods) : {}
      if (Object.keys(listed).length > 0) this.skip(peer)
    }
  }

  #touch(member: Pick<Member, 'name'> | undefined): void {
    if (member === undefined) return
    if (this.#changed.size === 0) this.#listener.clock.defer(() => this.#notify())
    this.#changed.add(member.name)
  }

  #notify(): void {
    const names = [...this.#changed]
    this.#changed.clear()
    for (const name of names) for (const watcher of this.#watchers) watcher(name)
  }
}

function isIdle({ values, methods }: Member): boolean {
  return values.size + Object.keys(methods).length === 0
}

/**
 * Adds a present node's problems to its values. Skips visitors: nodes with no state folder, no
 * listed value and no hint.
 */
function withProblems(problems: Member['problems'], peer: Peer | undefined, state: State): State {
  const { values, hints } = state
  if (peer === undefined || problems === undefined || hints === undefined) return state
  if (values.size + hints.size === 0 && !Object.hasOwn(peer.headers, ID_HEADER)) return state
  return {
    values: new Map(values).set(PROBLEMS_KEY, problems),
    hints: new Map([...PROBLEM_HINTS, ...hints]),
  }
}
