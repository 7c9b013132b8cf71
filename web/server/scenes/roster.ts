// The nodes of a real network: those that are here, those that have died, and which one takes the place of which.

import { BROWSER_HEADER, ID_HEADER, VISITOR_HEADER } from '../../../protocol/zre/zre.ts'
import type { ExitCause, Lyre, Peer } from '../../../src/index.ts'
import type { SceneDetails, SceneNode } from '../../shared/scene.ts'
import { cut, isInternal } from './readings.ts'
import type { ValueTable } from './value-table.ts'

const DEAD_MAX = 250
/** How long a node stays in the picture after an exit that is of no interest. */
const LINGER_MS = 4_000
/** A node without a name cannot return to its place. If it says goodbye sooner than this, it was only a trial. */
const TRIAL_MS = 60_000
/** The details of a living node have all its groups and headers. */
const LISTED_MAX = 32
const HEADER_LENGTH_MAX = 200

/** What is known of a peer beyond its snapshot. */
interface Life {
  readonly enteredAt: number
  /** When it last set a value. */
  activeAt: number
  /** How long it and the nodes that it has replaced were here before. */
  formerMs: number
  /** `values`: it has set values that the page shows. `work`: it has served, or used a library of Lyre. */
  has: 'nothing' | 'work' | 'values'
}

interface Dead extends Pick<Life, 'formerMs' | 'has'> {
  readonly node: SceneNode
  readonly details: SceneDetails
  readonly identity: string | undefined
  readonly isVisitor: boolean
}

/** Keeps the table of values in step with its nodes. Times are on `clock.uptime()`. */
export class Roster {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  readonly #lives = new Map<string, Life>()
  readonly #dead = new Map<string, Dead>()
  #leaving: { readonly node: SceneNode; readonly at: number }[] = []

  constructor(lyre: Lyre, table: ValueTable) {
    this.#lyre = lyre
    this.#table = table
  }

  /** The node that serves the page comes first. */
  nodes(now: number): SceneNode[] {
    const { uuid: id, name } = this.#lyre
    const groups = groupsShown(this.#lyre.ownGroups()).slice(0, LISTED_MAX)
    const nodes: SceneNode[] = [
      { id, name, groups, kind: 'host', condition: 'here' },
      ...this.#leaving.flatMap(({ node, at }) => (now - at < LINGER_MS ? node : [])),
      ...Array.from(this.#dead.values(), ({ node }) => node),
      ...this.#lyre.peers().map(nodeOf),
    ]
    return [...new Map(nodes.map((node) => [node.id, node])).values()]
  }

  /** What a node was when it died. */
  detailsOf(id: string): SceneDetails | undefined {
    return this.#dead.get(id)?.details
  }

  handleEnter(peer: Peer, now: number): void {
    const life: Life = { enteredAt: now, activeAt: now, formerMs: 0, has: 'nothing' }
    this.#lives.set(peer.uuid, life)
    const namesakes = [...this.#dead.values()].filter((dead) => canReplace(peer, dead))
    const former =
      this.#dead.get(peer.uuid) ??
      namesakes.findLast(({ identity }) => identity === peer.headers[ID_HEADER]) ??
      namesakes.at(-1)
    if (former !== undefined) this.#replace(former, peer.uuid)
  }

  /** A peer has shown that it does more than look around. */
  handleWork(uuid: string, what: 'work' | 'values', now: number): void {
    const life = this.#lives.get(uuid)
    if (life === undefined) return
    if (what === 'values') life.activeAt = now
    if (life.has !== 'values') life.has = what
    // The living need the room more.
    if (this.#table.isFull) this.#dismissOne()
  }

  handleExit(peer: Peer, cause: ExitCause, now: number): void {
    const life = this.#lives.get(peer.uuid)
    if (life === undefined) return
    this.#lives.delete(peer.uuid)
    const silentMs = cause === 'expired' ? this.#lyre.timeouts.expiredTimeoutMs : 0
    const at = Math.round(Math.max(life.activeAt, now - silentMs))
    this.#table.end(peer.uuid, at)
    const node: SceneNode = { ...nodeOf(peer), condition: 'gone' }
    const formerMs = life.formerMs + at - life.enteredAt
    const dead: Dead = {
      node: { ...node, death: { at, hasLeft: cause === 'goodbye' } },
      details: lastDetailsOf(peer),
      identity: peer.headers[ID_HEADER],
      isVisitor: peer.headers[VISITOR_HEADER] !== undefined,
      formerMs,
      has: life.has,
    }
    const heir = this.#heirOf(dead, life)
    if (heir !== undefined) this.#replace(dead, heir.uuid)
    else if (isMissed(peer, dead)) {
      this.#dead.set(peer.uuid, dead)
      if (this.#dead.size > DEAD_MAX) this.#dismissOne()
    } else {
      this.#table.forget(peer.uuid)
      this.#leaving = [...this.#leaving.slice(1 - DEAD_MAX), { node, at: now }]
    }
  }

  /** Forgets a dead node, or all of them for `*`. */
  dismiss(id: string): void {
    for (const each of id === '*' ? [...this.#dead.keys()] : [id]) {
      if (this.#dead.delete(each)) this.#table.forget(each)
    }
  }

  /** A program that crashes and restarts is back before its earlier run has exited. */
  #heirOf(dead: Dead, { activeAt }: Life): Peer | undefined {
    const { node, identity } = dead
    return this.#lyre.peers().findLast((peer) => {
      const life = this.#lives.get(peer.uuid)
      if (life === undefined || !canReplace(peer, dead)) return false
      const itsIdentity = peer.headers[ID_HEADER]
      if (identity !== undefined && itsIdentity !== undefined) return identity === itsIdentity
      const isNew = life.enteredAt > Math.max(activeAt, (node.death?.at ?? 0) - LINGER_MS)
      return isNew && life.formerMs === 0
    })
  }

  #replace({ node, formerMs, has }: Dead, uuid: string): void {
    const life = this.#lives.get(uuid) as Life
    life.formerMs = formerMs
    if (life.has !== 'values' && has !== 'nothing') life.has = has
    this.#dead.delete(node.id)
    this.#table.inherit(uuid, node.id)
  }

  /** The shortest life goes first, so that a flood of new names does not push out a sensor. */
  #dismissOne(): void {
    const [least] = [...this.#dead.values()].sort((one, other) => one.formerMs - other.formerMs)
    if (least !== undefined) this.dismiss(least.node.id)
  }
}

/** Whether people want to know that a node is gone. */
function isMissed({ uuid, name }: Peer, { node, has, formerMs, isVisitor }: Dead): boolean {
  if (node.kind === 'browser') return false
  if (isVisitor && has !== 'values') return false
  if (!node.death?.hasLeft) return true
  const isNameless = name === uuid.slice(0, 6)
  return has !== 'nothing' && !(isNameless && formerMs < TRIAL_MS)
}

/** A command or a tab that has the name of a dead program does not bring it back. */
function canReplace({ name, headers }: Peer, { node, identity, isVisitor }: Dead): boolean {
  if (node.kind !== 'program' || headers[BROWSER_HEADER] !== undefined) return false
  if (isVisitor !== (headers[VISITOR_HEADER] !== undefined)) return false
  const id = headers[ID_HEADER]
  if (identity === undefined) return name === node.name
  return id === identity || (id !== undefined && name === node.name)
}

/** The groups of applications. */
export function groupsShown(groups: readonly string[]): string[] {
  return groups.filter((group) => !isInternal(group))
}

function nodeOf({ uuid, name, state, headers, groups }: Peer): SceneNode {
  const condition = state === 'evasive' || state === 'silent' ? state : 'here'
  const kind = headers[BROWSER_HEADER] === undefined ? 'program' : 'browser'
  return { id: uuid, name, condition, kind, groups: groupsShown(groups).slice(0, LISTED_MAX) }
}

function lastDetailsOf(peer: Peer): SceneDetails {
  return {
    Groups: nodeOf(peer).groups.map((name) => [name, '']),
    Connection: Object.entries({ Endpoint: peer.endpoint, Uuid: peer.uuid }),
    Headers: Object.entries(peer.headers)
      .slice(0, LISTED_MAX)
      .map(([key, text]) => [key, cut(text, HEADER_LENGTH_MAX)]),
  }
}
