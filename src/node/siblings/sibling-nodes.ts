// Siblings are extra nodes that a parent node creates in its own process and network, for example
// for browser tabs. They connect to the peers of the parent, and stop with it.

import { NIL, v5 } from 'uuid'
import { type Uuid, utf8 } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { VIAS, type Via } from '../../../protocol/devices/device.ts'
import { type OptionNames, refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Clock, Host, Timer } from '../../host/host.ts'
import type { LyreEvent } from '../events/events.ts'
import type { LyreOptions } from '../options/options.ts'
import type { Settings } from '../options/settings.ts'
import type { Linger } from '../run/run.ts'
import type { NetworkKey } from '../security/network-key.ts'
import type { SimulationHooks } from '../transport/simulation-hooks.ts'

/**
 * The options of createSibling(). The sibling has the interfaces, the key, the timeouts and the
 * limits of its parent.
 */
export interface SiblingOptions extends Pick<LyreOptions, 'name' | 'headers' | 'want'> {
  /**
   * Any text that names what the sibling stands for. Siblings with the same text have the same
   * stable id, so peers take the later one for a restart of the earlier one. Default: no stable id.
   */
  readonly identity?: string | undefined
  /**
   * Whether it sends no beacons and does not dial the other siblings, so that many siblings need
   * few sockets. Default: false.
   */
  readonly lightweight?: boolean | undefined
  /**
   * In a network with a key for each device: the sibling has only those rights of this machine that
   * the role of this name has too, and cannot use the listed names of its nodes. Default: it has
   * all rights of its parent.
   */
  readonly via?: Via | undefined
  /**
   * A wrapper of `lyre.host`, for example one that holds back timers and data. Default: the host of
   * the parent.
   */
  readonly host?: Host | undefined
}

/** A node that can be dialled. */
export interface Address {
  readonly uuid: Uuid
  readonly endpoint: string | undefined
}

/** What the siblings need of their parent. */
export interface ParentNode {
  isStarted(): boolean
  /** The parent and its peers. */
  addresses(): readonly Address[]
}

/** What a parent needs of a sibling. */
export interface SiblingNode {
  readonly uuid: Uuid
  readonly clock: Clock
  readonly isLightweight: boolean
  /** Dials a node, unless it is a peer already. */
  meet(uuid: Uuid, endpoint: string): void
  stop(linger: Linger): Promise<void>
}

/** How often a sibling redials the peers of its parent that it is not connected to. */
const REDIAL_INTERVAL_MS = 1_000

const OPTIONS: OptionNames<SiblingOptions> = {
  name: true,
  headers: true,
  want: true,
  identity: true,
  lightweight: true,
  via: true,
  host: true,
}

/** The running siblings of one node. */
export class SiblingNodes {
  readonly #parent: ParentNode
  /**
   * The running siblings. Each has a redial timer on its own clock, so that it dials nobody while
   * its host sleeps.
   */
  readonly #running = new Map<Uuid, { readonly node: SiblingNode; readonly timer: Timer }>()
  /** How many calls of the parent's stop() are still running. */
  #stopCount = 0

  constructor(parent: ParentNode) {
    this.#parent = parent
  }

  /**
   * A sibling begins to start.
   * @throws UsageError unless the parent runs.
   */
  add(node: SiblingNode): void {
    if (this.#stopCount > 0 || !this.#parent.isStarted()) {
      throw new UsageError('a sibling runs only while its parent does: start the parent first')
    }
    if (this.#running.has(node.uuid)) return
    this.#running.set(node.uuid, { node, timer: node.clock.timer(() => this.dialAll(node)) })
  }

  /** A sibling has stopped, or its start has failed. */
  delete({ uuid }: SiblingNode): void {
    this.#running.get(uuid)?.timer.set(NEVER)
    this.#running.delete(uuid)
  }

  /** Lets a sibling dial all nodes that it should know. */
  dialAll(node: SiblingNode): void {
    this.#running.get(node.uuid)?.timer.set(node.clock.now() + REDIAL_INTERVAL_MS)
    for (const { uuid, endpoint } of this.#parent.addresses()) {
      if (endpoint !== undefined && this.#meets(node, uuid)) node.meet(uuid, endpoint)
    }
  }

  /** Siblings dial each new peer of their parent at once. */
  handleEvent(event: LyreEvent): void {
    if (event.type !== 'enter') return
    for (const { node, timer } of this.#running.values()) {
      if (this.#meets(node, event.peer.uuid)) timer.set(node.clock.now())
    }
  }

  /** Stops all siblings while the parent stops. */
  async stopWith(parentStop: Promise<void>, linger: Linger): Promise<void> {
    this.#stopCount++
    try {
      const stops = Array.from(this.#running.values(), ({ node }) => node.stop(linger))
      await Promise.all([parentStop, ...stops])
    } finally {
      this.#stopCount--
    }
  }

  #meets(node: SiblingNode, uuid: Uuid): boolean {
    return uuid !== node.uuid && !(node.isLightweight && this.#running.has(uuid))
  }
}

/** The options that a sibling does not get. The compiler asks for all others below. */
type NotInherited =
  | 'seeds'
  | 'state'
  | 'keepUuid'
  | 'remember'
  | 'allowVolatile'
  | 'deviceKey'
  | 'mdns'
  | 'scan'
  | 'awaitInterface'
  | 'handleSignals'
  | 'advertise'
  | 'gossipBind'
  | 'gossipConnect'
  | 'gossipTtlMs'
  | 'lonelyAfterMs'
  | 'copy'
  | 'zeroCopy'
  | 'trace'
  | 'log'
  | 'wire'
  | 'overflow'

/**
 * All options of a sibling.
 * @param networkKey the key that the parent has read: its file may have changed since.
 * @throws UsageError if an option is unknown, or `lightweight` is wrong.
 */
export function optionsOfSibling(
  options: SiblingOptions,
  parent: Settings,
  networkKey: NetworkKey | undefined,
): LyreOptions {
  refuseUnknownOptions('a sibling', options, OPTIONS)
  const { name, headers, want, lightweight = false, via } = options
  if (via !== undefined && !VIAS.includes(via)) {
    throw new UsageError(`via has to be ${VIAS.join(' or ')}, not ${String(via)}`)
  }
  if (typeof lightweight !== 'boolean') {
    throw new UsageError(`lightweight has to be a boolean, not ${String(lightweight)}`)
  }

  const { interfaces, ipv6, beaconPort, beaconIntervalMs, mailboxPorts } = parent
  const { evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs, limits } = parent
  return {
    name,
    headers,
    want,
    networkKey,
    ipv6,
    beaconPort,
    beaconIntervalMs,
    evasiveTimeoutMs,
    silentTimeoutMs,
    expiredTimeoutMs,
    limits,
    // Lyre itself runs the siblings that stand for a tab or a device.
    isInternal: parent.isInternal || via !== undefined,
    searchMs: via === undefined ? parent.searchMs : 0,
    beacon: parent.beacon && !lightweight,
    interface: interfaces,
    // If the parent has one fixed port, the sibling cannot use it.
    mailboxPort: mailboxPorts.from < mailboxPorts.to ? mailboxPorts : undefined,
  } satisfies OptionNames<Omit<LyreOptions, NotInherited>>
}

/**
 * The stable id for the option `identity`.
 * @throws UsageError if that is wrong.
 */
export function stableIdOf({ identity }: SiblingOptions): string | undefined {
  if (identity === undefined) return undefined
  if (typeof identity === 'string') return v5(utf8(identity), NIL).replaceAll('-', '')
  throw new UsageError(`identity has to be a string, not ${String(identity)}`)
}

/** In a simulation, a sibling is a part of its parent's program, and has no history of its own. */
export function hooksOfSibling(parent: SimulationHooks): SimulationHooks {
  return {
    createMesh: (options, handlers) => parent.createMesh(options, handlers),
    handleFailedRound: (error) => parent.handleFailedRound?.(error),
    handleWake: () => parent.handleWake(),
    handleAction() {},
    handleEvent() {},
    handleEmitted() {},
  }
}
