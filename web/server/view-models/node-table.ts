// The nodes of a real network: those that are here, those that have died, and which one takes the
// place of which.

import { taggedName } from '../../../protocol/status/status.ts'
import { BROWSER_HEADER, ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { EventOf, Lyre, Peer } from '../../../src/index.ts'
import { isNameless } from '../../../src/node/health/peer-identity.ts'
import type { NodeStatus, ViewDetails, ViewNode, ViewProblem } from '../../shared/view-model.ts'
import { deviceDetails, deviceField } from './missing-devices.ts'
import type { Absence } from './missing-node-filter.ts'
import {
  flagDuplicates,
  type Identity,
  identityOf,
  inheritFlags,
  matchScore,
} from './node-identity.ts'
import { cut, isInternal } from './value-readings.ts'
import type { ValueTable } from './value-table.ts'

const DEAD_MAX = 250
/** How long a node stays in the graph after its exit, if it is not kept as a dead node. */
const LINGER_MS = 4_000
/**
 * When a node restarts, the last values of its old run can arrive this long after the new run has
 * entered.
 */
const OVERLAP_MS = 4_000
/**
 * An unnamed node that stops cleanly within this time counts as a test, and is not kept, because no
 * restart could ever replace it.
 */
const TRIAL_MS = 60_000
/**
 * The most groups or headers kept per node. The details of a running node still list all of them.
 */
const LISTED_MAX = 32
const HEADER_LENGTH_MAX = 200

/** What is known of a peer beyond its snapshot. */
interface LiveNode {
  readonly identity: Identity
  readonly enteredAt: number
  /** When it last set a value. */
  activeAt: number
  /** When it was last heard, while it is evasive or silent. */
  quietAt?: number | undefined
  /** The total time for which the earlier runs of this node were present. */
  formerMs: number
  /**
   * `values`: it has set values that the page shows. `work`: it has served, or used a library of
   * Lyre.
   */
  has: 'nothing' | 'work' | 'values'
}

interface Dead extends Pick<LiveNode, 'identity' | 'formerMs' | 'has'> {
  readonly node: ViewNode
  readonly details: ViewDetails
  /** See `ViewModel.lastReports`. */
  readonly reports: readonly ViewProblem[]
  /**
   * Undefined for a command that has ended. The page hides such a node, but keeps its plot lines
   * for its next run.
   */
  readonly absence: Absence | undefined
  /** Set while a user has dismissed the node. It brings its rows back. */
  restoreRows?: (() => void) | undefined
}

/**
 * Tracks running and dead nodes, and keeps the ValueTable in sync with them. Times are on
 * `clock.uptime()`.
 */
export class NodeTable {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  readonly #liveNodes = new Map<string, LiveNode>()
  readonly #dead = new Map<string, Dead>()
  #leaving: { readonly node: ViewNode; readonly at: number }[] = []

  constructor(lyre: Lyre, table: ValueTable) {
    this.#lyre = lyre
    this.#table = table
  }

  /** The node that serves the page comes first. */
  nodes(now: number): ViewNode[] {
    const { uuid: id, name, device } = this.#lyre
    const groups = groupsShown(this.#lyre.ownGroups()).slice(0, LISTED_MAX)
    const nodes: ViewNode[] = [
      { id, name, groups, kind: 'host', condition: 'here', ...deviceField(device) },
      ...this.#leaving.flatMap(({ node, at }) => (now - at < LINGER_MS ? node : [])),
      ...[...this.#dead.values()].flatMap(({ node, absence, restoreRows }) =>
        absence && !restoreRows ? node : [],
      ),
      ...this.#lyre.peers().map(nodeOf),
    ]
    return [...new Map(nodes.map((node) => [node.id, node])).values()]
  }

  /** The programs that the page shows as silent or dead, or counts as dismissed. */
  absences(): Absence[] {
    const silent = this.#lyre.peers().flatMap((peer) => {
      const live = this.#liveNodes.get(peer.uuid)
      const isSilent = peer.state === 'silent' && peer.headers[BROWSER_HEADER] === undefined
      return live && isSilent ? absenceOf(peer, live) : []
    })
    return [...silent, ...[...this.#dead.values()].flatMap(({ absence }) => absence ?? [])]
  }

  /** See `ViewModel.lastReports`. */
  lastReports(): Pick<NodeStatus, 'node' | 'problems'>[] {
    return [...this.#dead.values()]
      .filter(({ absence, restoreRows, reports }) => absence && !restoreRows && reports.length > 0)
      .map(({ node, reports }) => ({ node: node.id, problems: reports }))
  }

  /** What a node was when it died. */
  detailsOf(id: string): ViewDetails | undefined {
    return this.#dead.get(id)?.details
  }

  handleEnter(peer: Peer, now: number): void {
    const identity = identityOf(peer)
    const live: LiveNode = { identity, enteredAt: now, activeAt: now, formerMs: 0, has: 'nothing' }
    this.#liveNodes.set(peer.uuid, live)
    const former =
      this.#dead.get(peer.uuid) ??
      bestOf([...this.#dead.values()].reverse(), (dead) => matchScore(dead.identity, identity))
    if (former !== undefined) this.#replace(former, peer.uuid)
  }

  /** A peer has been quiet since `at`. */
  handleQuiet(uuid: string, at: number): void {
    const live = this.#liveNodes.get(uuid)
    if (live !== undefined) live.quietAt = at
  }

  /** Notices the quiet peers that are heard again. */
  poll(): void {
    for (const [uuid, live] of this.#liveNodes) {
      if (live.quietAt !== undefined && this.#lyre.peer(uuid)?.state === 'entered')
        live.quietAt = undefined
    }
  }

  /** A peer has set values or done other work, so it is more than an observer. */
  handleWork(uuid: string, what: 'work' | 'values', now: number): void {
    const live = this.#liveNodes.get(uuid)
    if (live === undefined) return
    if (what === 'values') live.activeAt = now
    if (live.has !== 'values') live.has = what
  }

  /** @returns when the node was last heard. */
  handleExit(
    { peer, cause }: EventOf<'exit'>,
    reports: readonly ViewProblem[],
    now: number,
  ): number {
    const live = this.#liveNodes.get(peer.uuid)
    if (live === undefined) return Math.round(now)
    this.#liveNodes.delete(peer.uuid)

    const silentMs = cause === 'expired' ? this.#lyre.timeouts.expiredTimeoutMs : 0
    const [successor, { enteredAt: successorAt = now } = {}] = this.#findSuccessor(live, now) ?? []
    const at = Math.round(Math.max(live.activeAt, Math.min(now - silentMs, successorAt)))
    this.#table.end(peer.uuid, at)

    const formerMs = live.formerMs + at - live.enteredAt
    const { identity } = live
    const hasLeft = cause === 'goodbye'
    const isOver = identity.role === 'visitor' && hasLeft && identity.id === undefined
    const dead: Dead = {
      node: { ...nodeOf(peer), condition: 'gone', death: { at, hasLeft } },
      details: lastDetailsOf(peer),
      reports,
      identity,
      absence: isOver ? undefined : absenceOf(peer, live),
      formerMs,
      has: live.has,
    }

    if (successor === undefined) this.#bury(peer, dead, now)
    else this.#replace(dead, successor)
    return at
  }

  /** Keeps a node that has no successor as a dead one, or lets it fade from the page. */
  #bury(peer: Peer, dead: Dead, now: number): void {
    if (isKept(peer, dead)) this.#dead.set(peer.uuid, dead)
    else this.#table.forget(peer.uuid)
    if (this.#dead.get(peer.uuid)?.absence === undefined) {
      this.#table.hide(peer.uuid)
      const node: ViewNode = { ...nodeOf(peer), condition: 'gone' }
      this.#leaving = [...this.#leaving.slice(1 - DEAD_MAX), { node, at: now }]
    }
    if (this.#dead.size > DEAD_MAX) this.forget(leastOf([...this.#dead.values()])!.node.id)
  }

  /**
   * Takes the dead nodes with this id or device id off the page, or all of them for `*`. A node
   * that has said goodbye is no problem, so it is forgotten. The others can be restored.
   * @returns their absences.
   */
  dismiss(id: string): Absence[] {
    const chosen = [...this.#dead.values()].filter(({ node }) =>
      ['*', node.id, node.device?.id].includes(id),
    )
    for (const dead of chosen) {
      if (dead.node.death?.hasLeft) this.forget(dead.node.id)
      else dead.restoreRows ??= this.#table.setAside(dead.node.id)
    }
    return chosen.flatMap(({ absence }) => absence ?? [])
  }

  /** The dismissed nodes that have not returned. */
  dismissed(): ViewNode[] {
    return [...this.#dead.values()].flatMap(({ node, restoreRows }) => (restoreRows ? node : []))
  }

  restoreDismissed(): void {
    for (const dead of this.#dead.values()) {
      dead.restoreRows?.()
      dead.restoreRows = undefined
    }
  }

  forget(id: string): void {
    if (this.#dead.delete(id)) this.#table.forget(id)
  }

  /** Forgets the dead nodes of these devices. */
  forgetDevices(ids: ReadonlySet<string>): void {
    for (const { node } of [...this.#dead.values()]) {
      if (node.device !== undefined && ids.has(node.device.id)) this.forget(node.id)
    }
  }

  /**
   * Takes the rows of a dead node out of the table, to free space for running nodes. The node
   * stays.
   */
  evictDeadRows(): void {
    const least = leastOf([...this.#dead.values()].filter(({ node }) => this.#table.has(node.id)))
    if (least !== undefined) this.#table.forget(least.node.id)
  }

  /**
   * Finds an exited node's restart, which enters before a crashed run expires. A node that ran
   * concurrently is another machine.
   */
  #findSuccessor(ended: LiveNode, now: number): [uuid: string, life: LiveNode] | undefined {
    const { identity, enteredAt, activeAt, quietAt } = ended
    const heardAt = Math.max(activeAt, quietAt ?? now - this.#lyre.timeouts.evasiveTimeoutMs)
    const isLater = (live: LiveNode): boolean => {
      if (identity.id === undefined) return live.enteredAt > heardAt && live.formerMs === 0
      const fromAt = Math.max(enteredAt, heardAt - OVERLAP_MS)
      return live.identity.id === identity.id && live.enteredAt >= fromAt
    }
    for (const live of this.#liveNodes.values())
      if (!isLater(live)) flagDuplicates(identity, live.identity)
    const later = [...this.#liveNodes].filter(([, live]) => isLater(live))
    return bestOf(later, ([, live]) => matchScore(identity, live.identity))
  }

  #replace({ node, identity, formerMs, has }: Dead, uuid: string): void {
    const live = this.#liveNodes.get(uuid) as LiveNode
    inheritFlags(identity, live.identity)
    live.formerMs = formerMs
    if (live.has !== 'values' && has !== 'nothing') live.has = has
    this.#dead.delete(node.id)
    this.#table.inherit(uuid, node.id)
  }
}

/** The first of those with the highest score above 0. */
function bestOf<Item>(all: readonly Item[], scoreOf: (item: Item) => number): Item | undefined {
  return all.filter((item) => scoreOf(item) > 0).sort((a, b) => scoreOf(b) - scoreOf(a))[0]
}

/**
 * The node to evict: the one that ran for the shortest time, so that a flood of new names does not
 * push out a sensor.
 */
function leastOf(all: Dead[]): Dead | undefined {
  return all.sort((one, other) => one.formerMs - other.formerMs)[0]
}

function absenceOf({ uuid, name, headers }: Peer, { enteredAt }: LiveNode): Absence {
  return { subjects: [name, taggedName(name, headers[ID_HEADER] ?? uuid)], enteredAt }
}

/**
 * Whether a node stays on the page after its exit, so that users can see that it is gone, and read
 * its last values.
 */
function isKept(peer: Peer, { node, has, formerMs, identity }: Dead): boolean {
  if (node.kind === 'browser') return false
  if (identity.role === 'visitor' && has !== 'values') return false
  if (!node.death?.hasLeft) return true
  return has !== 'nothing' && !(isNameless(peer) && formerMs < TRIAL_MS)
}

/** Filters out Lyre's internal groups. */
export function groupsShown(groups: readonly string[]): string[] {
  return groups.filter((group) => !isInternal(group))
}

function nodeOf({ uuid, name, state, headers, groups, device }: Peer): ViewNode {
  const condition = state === 'evasive' || state === 'silent' ? state : 'here'
  const kind = headers[BROWSER_HEADER] === undefined ? 'program' : 'browser'
  const shown = groupsShown(groups).slice(0, LISTED_MAX)
  return { id: uuid, name, condition, kind, groups: shown, ...deviceField(device) }
}

function lastDetailsOf(peer: Peer): ViewDetails {
  return {
    ...deviceDetails(peer.device),
    Groups: nodeOf(peer).groups.map((name) => [name, '']),
    Connection: Object.entries({ Endpoint: peer.endpoint, Uuid: peer.uuid }),
    Headers: Object.entries(peer.headers)
      .slice(0, LISTED_MAX)
      .map(([key, text]) => [key, cut(text, HEADER_LENGTH_MAX)]),
  }
}
