// The nodes of this site by name. A standby follows them too, so that it has the values of sleeping sensors when it takes over.
// Spec: mqtt.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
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
import { PROBLEM_HINTS, PROBLEMS_KEY, valueOfProblems } from '../../../protocol/mqtt/problems.ts'
import type { Sleeper } from '../../../protocol/mqtt/sleepers.ts'
import { BRIDGED_HEADER } from '../../../protocol/mqtt/topics.ts'
import type { Peer } from '../../../protocol/peers/peer-record.ts'
import type { NodeStatus } from '../../../protocol/status/status.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import { type Server, watchServers } from '../calls/index.ts'
import { type Lyre, Scope, type ValueEvent } from '../kit.ts'
import type { Crossing } from './options.ts'
import type { Reports } from './reports.ts'
import type { ExportedNode, ExportedNodes } from './session.ts'

/** A node that is here, or whose values are still kept. */
interface Member {
  readonly uuid: Uuid
  readonly name: string
  readonly values: Map<string, BridgedValue>
  readonly hints: Map<string, unknown>
  methods: NodeInfo['methods']
  /** Undefined until it has told them. */
  problems?: BridgedValue
  /** When it has exited. */
  goneAt?: number
  /** Set if it was adopted: ends the timers of its values. */
  release?: () => void
}

/** Follows the peers of the node by which a bridge listens. */
export class SiteNodes implements ExportedNodes {
  readonly #scope: Scope
  readonly #listener: Lyre
  readonly #settings: Crossing
  readonly #reports: Reports
  readonly #byUuid = new Map<Uuid, Member>()
  /** In the order in which they entered. */
  readonly #byName = new Map<string, Member[]>()
  readonly #changed = new Set<string>()
  readonly #watchers = new Set<(name: string) => void>()
  readonly #checks = new Map<string, () => void>()

  constructor(scope: Scope, listener: Lyre, settings: Crossing, reports: Reports) {
    this.#scope = scope
    this.#listener = listener
    this.#settings = settings
    this.#reports = reports
    listener.on('enter', ({ peer }) => this.#handleEnter(peer))
    listener.on('exit', ({ peer }) => {
      const member = this.#byUuid.get(peer.uuid)
      if (member !== undefined) member.goneAt = listener.clock.now()
    })
    for (const type of ['join', 'leave', 'silent', 'heard', 'exit'] as const) {
      listener.on(type, ({ peer }: { readonly peer: Peer }) =>
        this.#touch(this.#byUuid.get(peer.uuid)),
      )
    }
    listener.on('value', (event) => this.#handleValue(event))
    if (settings.calls.length > 0) watchServers(listener, (servers) => this.#handleServers(servers))
    if (!isListedValue(settings, PROBLEMS_KEY, undefined)) return
    const watch = listener.watchStatus().on('change', ({ peer: { uuid } }) => {
      const status = watch.list().find(({ peer }) => peer.uuid === uuid)
      if (status?.state === 'known') this.#handleProblems(uuid, status)
    })
  }

  names(): string[] {
    return [...this.#byName.keys()]
  }

  get(name: string): ExportedNode | undefined {
    const member = this.#ownerOf(name)
    if (member === undefined) return undefined
    const { uuid, methods, goneAt } = member
    const peer = this.#listener.peer(uuid)
    const { values, hints } = withProblems(member, peer)
    const isOnline = isNodeOnline(this.#presenceOf(member), values.values())
    const groups = this.#settings.groups.filter((group) => peer?.groups.includes(group))
    const isHere = peer !== undefined
    const goneMs = goneAt === undefined ? undefined : this.#listener.clock.now() - goneAt
    return { name, uuid, isOnline, isHere, goneMs, groups, methods, values, hints }
  }

  watch(watcher: (name: string) => void): () => void {
    this.#watchers.add(watcher)
    return () => void this.#watchers.delete(watcher)
  }

  /** Takes the values of a sleeping node that the listener has not got, until they end or the node is back. */
  adopt({ uuid, name }: Pick<Peer, 'uuid' | 'name'>, { goneMs, values }: Sleeper): void {
    const known = this.#byUuid.get(uuid)
    const listed = [...values].filter(
      ([key, { group, keepMs }]) => keepMs > goneMs && isListedValue(this.#settings, key, group),
    )
    if (listed.length === 0 || (known?.values.size ?? 0) > 0) return
    if (known !== undefined) this.#remove(known)
    const { lyre, signal } = this.#scope
    const timers = Scope.overRestarts(lyre, signal)
    const member: Member = {
      ...{ uuid, name, values: new Map(), hints: new Map(), methods: {} },
      goneAt: lyre.clock.now() - goneMs,
      release: () => timers.close(),
    }
    for (const [key, { value }] of values) this.#handleHint(member, key, value)
    for (const [key, value] of listed) {
      member.values.set(key, this.#ageing(value))
      timers.after(value.keepMs - goneMs, () => {
        member.values.delete(key)
        this.#touch(member)
      })
    }
    this.#add(member)
    this.#tell()
  }

  /** Warns of a peer whose values, shouts or methods are listed, but which has no name. */
  skip(peer: Peer): void {
    if (Object.hasOwn(peer.headers, BRIDGED_HEADER)) return
    const text = `the node ${peer.name} has no name, so nothing of it crosses to MQTT: set its option name (--name)`
    this.#reports.warn('mqtt-skipped', text)
  }

  /** Whether the shouts of a peer cross. Watchers first learn of all changes, so that a node is announced before it shouts. */
  admitsShout(peer: Peer): boolean {
    if (this.#changed.size > 0) this.#tell()
    if (this.#byUuid.has(peer.uuid)) return this.#ownerOf(peer.name)?.uuid === peer.uuid
    this.skip(peer)
    return false
  }

  #ownerOf(name: string): Member | undefined {
    const members = this.#byName.get(name) ?? []
    // Each shout asks this.
    if (members.length === 1) return members[0]
    return ownerAmong(members, (member) => this.#presenceOf(member))
  }

  #presenceOf({ uuid }: Member): Presence {
    const state = this.#listener.peer(uuid)?.state ?? 'gone'
    return state === 'gone' || state === 'silent' ? state : 'answering'
  }

  #handleEnter(peer: Peer): void {
    const { uuid, name, headers } = peer
    if (isUnnamed(peer) || Object.hasOwn(headers, BRIDGED_HEADER)) return
    const known = this.#byUuid.get(uuid)
    if (known !== undefined) this.#remove(known)
    const member = {
      uuid,
      name,
      values: (known?.release ? undefined : known?.values) ?? new Map(),
      hints: known?.hints ?? new Map(),
      methods: {},
    }
    this.#touch(known)
    this.#add(member)
    if (this.#byName.get(name)?.length !== 1) this.#checkLater(name)
  }

  /** The new member replaces adopted ones with its name. */
  #add(member: Member): void {
    const { uuid, name } = member
    for (const other of this.#byName.get(name) ?? []) if (other.release) this.#remove(other)
    this.#byUuid.set(uuid, member)
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), member])
    this.#touch(member)
  }

  /** By then, a node that has lost power no longer counts as entered. */
  #checkLater(name: string): void {
    const listener = this.#listener
    const check = () => {
      this.#checks.delete(name)
      const count = listener.peersByName(name).filter(({ state }) => state === 'entered').length
      if (count < 2) return
      const text = `${count} nodes have the name ${name}, and only the latest crosses to MQTT: give each a name of its own`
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
    if (isListed) member.values.set(key, this.#ageing({ value, group, keepMs, ageMs }))
    else member.values.delete(key)
    this.#handleHint(member, key, value)
    this.#touch(member)
  }

  #handleHint({ hints }: Member, key: string, value: unknown): void {
    if (!this.#settings.homeAssistant || !key.startsWith(HINT_PREFIX)) return
    if (value === undefined) hints.delete(key.slice(HINT_PREFIX.length))
    else hints.set(key.slice(HINT_PREFIX.length), value)
  }

  /** A copy whose age goes on. */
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
      this.#touch(member)
    }
    for (const { peer, services, methods } of servers) {
      const listed = isUnnamed(peer) ? listedMethods(this.#settings.calls, services, methods) : {}
      if (Object.keys(listed).length > 0) this.skip(peer)
    }
  }

  #touch(member: Member | undefined): void {
    if (member === undefined) return
    if (this.#changed.size === 0) this.#listener.clock.defer(() => this.#tell())
    this.#changed.add(member.name)
  }

  #tell(): void {
    const names = [...this.#changed]
    this.#changed.clear()
    for (const name of names) {
      for (const member of this.#byName.get(name) ?? []) {
        if (member.values.size === 0 && this.#listener.peer(member.uuid) === undefined)
          this.#remove(member)
      }
      for (const watcher of this.#watchers) watcher(name)
    }
  }

  #remove(member: Member): void {
    const rest = this.#byName.get(member.name)?.filter((other) => other !== member) ?? []
    member.release?.()
    this.#byUuid.delete(member.uuid)
    if (rest.length > 0) this.#byName.set(member.name, rest)
    else this.#byName.delete(member.name)
  }
}

/** Adds the problems of a node that is here, unless it only visits: it has no state folder, no listed value and no hint. */
function withProblems(
  member: Member,
  peer: Peer | undefined,
): Pick<ExportedNode, 'values' | 'hints'> {
  const { values, hints, problems } = member
  if (peer === undefined || problems === undefined) return member
  if (values.size + hints.size === 0 && !Object.hasOwn(peer.headers, ID_HEADER)) return member
  return {
    values: new Map(values).set(PROBLEMS_KEY, problems),
    hints: new Map([...PROBLEM_HINTS, ...hints]),
  }
}
