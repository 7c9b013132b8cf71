// Tracks, for a publisher, the machines that fetch one of its offers, including those that have
// left.
// Spec: fleet.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type LeftOutEntry, type OfferId, readOffer } from '../../../protocol/files/files.ts'
import {
  type FailedEntry,
  FLEET_SUBSCRIPTION,
  type FleetState,
  type FleetStatus,
  readStatus,
  statusKey,
} from '../../../protocol/files/fleet.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { knownValues, type Scope, type ValueEvent } from '../kit.ts'
import type { FilesHub } from './hub.ts'
import { samplesOf } from './metrics.ts'

/** How many machines are remembered. */
const MEMBERS_MAX = 4_096

/** A machine that has fetched a version of an offer, or has begun to. */
export interface FleetMember {
  /** The most recent node that ran on the machine. */
  readonly peer: Peer
  /** False after the machine's node has exited. The other fields then keep their last values. */
  readonly isHere: boolean
  /**
   * The machine's progress with the latest version. `behind`: it has not started to fetch it.
   * `trying`: the version is on trial.
   */
  readonly state: FleetState | 'behind'
  /** The id of the complete version that the machine has, which may be an earlier one. */
  readonly version: OfferId | undefined
  /** How much of the latest version it has, from 0 to 1. */
  readonly progress: number
  /** Whether its disk is full. It continues when space is freed. */
  readonly isDiskFull: boolean
  /** Always empty, because each machine can receive all entries. */
  readonly lacks: readonly LeftOutEntry[]
  /** Why it failed. The text comes from the peer. */
  readonly failure: FleetFailure | undefined
}

/** Why a machine has not got a version. */
export interface FleetFailure {
  readonly reason: string
  /** The first entries that it could not write. */
  readonly entries: readonly FailedEntry[]
  /** How many further entries it could not write. */
  readonly more: number
  /** Whether the version failed its trial, so that the machine will not try it again. */
  readonly isFinal: boolean
}

/** The version that a publisher offers now. */
export interface Published {
  /** The key of the offer's live value. */
  readonly key: string
  readonly id: OfferId
  readonly name: string
  readonly group: string
  /** The peers that have pieces of it. */
  readonly holders: readonly ({ readonly peer: Peer } & Transferred)[]
}

type Transferred = Pick<FleetMember, 'progress' | 'isDiskFull'>

interface MemberRecord {
  readonly peer: Peer
  status: FleetStatus
  /**
   * Whether the peer sent the status itself. If false, it has too many offers or live values for
   * that, and the status is derived from its offer and messages.
   */
  isOwnStatus: boolean
  /** The transfer progress of the version in `status`. */
  transferred: Transferred
}

const NOTHING: Transferred = { progress: 0, isDiskFull: false }

/** Tracks the fleet of one offer: all machines that fetch it. */
export class FleetView {
  readonly #hub: FilesHub
  readonly #published: () => Published | undefined
  /** By uuid, with the most recently changed peer last. */
  readonly #records = new RecentMap<Uuid, MemberRecord>(MEMBERS_MAX)
  /** The key and the id that the records were last compared with. */
  #seen: Pick<Published, 'key' | 'id'> | undefined

  /** @param published returns undefined while nothing is offered. */
  constructor(hub: FilesHub, published: () => Published | undefined) {
    this.#hub = hub
    this.#published = published
  }

  /**
   * Listens until the scope closes. Call it before the files are read, so that statuses have time
   * to arrive.
   */
  open(scope: Scope): void {
    const { lyre, problems } = this.#hub
    scope.own(lyre.want(FLEET_SUBSCRIPTION))
    scope.own(problems.watchFailures((uuid, key, reason) => this.#handleFailure(uuid, key, reason)))
    scope.addMetrics(() => ({ lyre_file_fleet: this.#samples() }))
    scope.on(lyre, 'value', (event) => this.#handleValue(event))
  }

  /** All machines, sorted by name. */
  list(): FleetMember[] {
    this.#follow()
    const { key = '', id } = this.#seen ?? {}
    const publisher = this.#hub.isSource(key) ? this.#hub.lyre.uuid : undefined
    const members = [...this.#records.values()].map(({ peer, status, transferred }) => {
      const state = stateOf(status, id, publisher)
      const { reason = '', entries = [], more = 0, isFinal = false } = status
      const isWhole = state === 'done' || state === 'trying'
      return {
        peer,
        isHere: this.#hub.lyre.peer(peer.uuid) !== undefined,
        state,
        version: status.has,
        ...(state === 'behind' ? NOTHING : transferred),
        ...(isWhole && { progress: 1 }),
        ...(state !== 'fetching' && { isDiskFull: false }),
        lacks: [],
        failure: state === 'failed' ? { reason, entries, more, isFinal } : undefined,
      }
    })
    return members.sort(({ peer: one }, { peer: other }) =>
      one.name === other.name ? compare(one.uuid, other.uuid) : compare(one.name, other.name),
    )
  }

  /**
   * Reads all live values again if the published version has changed.
   * @returns the version that is offered now.
   */
  #follow(): Published | undefined {
    const published = this.#published()
    if (published === undefined) return undefined
    const { key, id } = published
    if (this.#seen?.key === key && this.#seen.id === id) return published
    const { lyre } = this.#hub
    const isFirst = this.#seen?.key !== key
    this.#seen = { key, id }
    if (isFirst) {
      this.#records.clear()
      for (const { peer, value } of knownValues(lyre, statusKey(key)))
        this.#handleStatus(peer, value)
    }
    const reporters = new Set(knownValues(lyre, statusKey(key)).map(({ peer }) => peer.uuid))
    for (const { peer, value } of knownValues(lyre, key)) {
      // A peer with a status but no record is the old node of a restarted machine, so it must not
      // be added again.
      if (reporters.has(peer.uuid) && !this.#records.has(peer.uuid)) continue
      this.#handleOffer(peer, value, published)
    }
    return published
  }

  #handleValue({ peer, key, value }: ValueEvent): void {
    const published = this.#follow()
    if (published === undefined) return
    if (key === statusKey(published.key)) this.#handleStatus(peer, value)
    else if (key === published.key) {
      // Read the peer's status first, because it may have come in the same message as the offer,
      // with its event still pending.
      if (!this.#records.has(peer.uuid)) {
        const statuses = knownValues(this.#hub.lyre, statusKey(key))
        this.#handleStatus(
          peer,
          statuses.find((announced) => announced.peer.uuid === peer.uuid)?.value,
        )
      }
      this.#handleOffer(peer, value, published)
    }
  }

  #handleStatus(peer: Peer, value: unknown): void {
    const status = readStatus(value)
    if (status === undefined) return
    const former = this.#records.get(peer.uuid)
    if (former?.isOwnStatus !== true) this.#forgetFormerNodes(peer, status)
    const transferred = former?.status.id === status.id ? former.transferred : NOTHING
    this.#records.set(peer.uuid, { peer, status, isOwnStatus: true, transferred })
  }

  #handleOffer(peer: Peer, value: unknown, { holders }: Published): void {
    const offer = readOffer(value)
    if (offer === undefined || offer.source) return
    const holder = holders.find((one) => one.peer.uuid === peer.uuid)
    const { progress, isDiskFull } = holder ?? NOTHING
    const transferred = { progress, isDiskFull }
    const former = this.#records.get(peer.uuid)
    if (former?.isOwnStatus) {
      if (holder !== undefined) former.transferred = transferred
      return
    }
    const { id } = offer
    const status: FleetStatus =
      offer.held === offer.pieces
        ? { state: 'done', id, has: id }
        : { state: 'fetching', id, has: former?.status.has }
    this.#records.set(peer.uuid, { peer, status, isOwnStatus: false, transferred })
  }

  #handleFailure(uuid: Uuid, key: string, reason: string): void {
    const published = this.#follow()
    const peer = this.#hub.lyre.peer(uuid)
    const former = this.#records.get(uuid)
    if (published?.key !== key || peer === undefined || former?.isOwnStatus) return
    const status = { state: 'failed', id: published.id, has: former?.status.has, reason } as const
    this.#records.set(uuid, { peer, status, isOwnStatus: false, transferred: NOTHING })
  }

  /**
   * Removes the records of a machine's earlier nodes, because a restart gives it a new uuid, and it
   * must not be counted twice.
   */
  #forgetFormerNodes(peer: Peer, { place }: FleetStatus): void {
    if (place === undefined) return
    for (const [uuid, former] of this.#records) {
      const isSame = former.status.place === place && former.peer.name === peer.name
      if (isSame && hostOf(former.peer) === hostOf(peer)) this.#records.delete(uuid)
    }
  }

  #samples() {
    const published = this.#published()
    if (published === undefined) return []
    const counts = { behind: 0, fetching: 0, trying: 0, done: 0, failed: 0 }
    for (const { state } of this.list()) counts[state]++
    return samplesOf('state', counts, { offer: published.name, group: published.group })
  }
}

/**
 * A machine's state relative to the latest version. One that rolled back to it, after another
 * version failed, is `done`.
 * @param publisher this node, if it publishes the version.
 */
function stateOf(
  status: FleetStatus,
  latest: OfferId | undefined,
  publisher: Uuid | undefined,
): FleetMember['state'] {
  if (publisher !== undefined && status.checkedFor?.includes(publisher) === false) return 'behind'
  if (status.id === latest) return status.state
  return status.state === 'failed' && status.has === latest ? 'done' : 'behind'
}

function hostOf({ endpoint }: Peer): string | undefined {
  return parseEndpoint(endpoint)?.host
}

function compare(one: string, other: string): number {
  return one < other ? -1 : 1
}
