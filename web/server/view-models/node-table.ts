// The nodes of a real network: those that are here, those that have died, and which one takes the place of which.

import { taggedName } from '../../../protocol/status/status.ts'
import { BROWSER_HEADER, ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { ExitCause, Lyre, Peer } from '../../../src/index.ts'
import { isNameless } from '../../../src/node/status/recognition.ts'
import type { ViewDetails, ViewNode } from '../../shared/view-model.ts'
import type { Absence } from './absences.ts'
import { likeness, type Marks, marksOf, passOn, tellApart } from './kinship.ts'
import { cut, isInternal } from './readings.ts'
import { deviceDetails, deviceField } from './roll-call.ts'
import type { ValueTable } from './value-table.ts'

const DEAD_MAX = 250
/** How long a node stays in the picture after an exit that is of no interest. */
const LINGER_MS = 4_000
/** The last values of a run can arrive this much later than the next run. */
const OVERLAP_MS = 4_000
/** A node without a name cannot return to its place. If it says goodbye sooner than this, it was only a trial. */
const TRIAL_MS = 60_000
/** The details of a living node have all its groups and headers. */
const LISTED_MAX = 32
const HEADER_LENGTH_MAX = 200

/** What is known of a peer beyond its snapshot. */
interface Life {
  readonly marks: Marks
  readonly enteredAt: number
  /** When it last set a value. */
  activeAt: number
  /** When it was last heard, while it is evasive or silent. */
  quietAt?: number | undefined
  /** How long it and the nodes that it has replaced were here before. */
  formerMs: number
  /** `values`: it has set values that the page shows. `work`: it has served, or used a library of Lyre. */
  has: 'nothing' | 'work' | 'values'
}

interface Dead extends Pick<Life, 'marks' | 'formerMs' | 'has'> {
  readonly node: ViewNode
  readonly details: ViewDetails
  /** Undefined for a command that has ended. The page does not show it, and keeps its lines for its next run. */
  readonly absence: Absence | undefined
}

/** Keeps the table of values in step with its nodes. Times are on `clock.uptime()`. */
export class NodeTable {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  readonly #lives = new Map<string, Life>()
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
      ...[...this.#dead.values()].flatMap(({ node, absence }) => (absence ? node : [])),
      ...this.#lyre.peers().map(nodeOf),
    ]
    return [...new Map(nodes.map((node) => [node.id, node])).values()]
  }

  /** The programs that the page shows as silent or dead. */
  absences(): Absence[] {
    const silent = this.#lyre.peers().flatMap((peer) => {
      const life = this.#lives.get(peer.uuid)
      const isSilent = peer.state === 'silent' && peer.headers[BROWSER_HEADER] === undefined
      return life && isSilent ? absenceOf(peer, life) : []
    })
    return [...silent, ...[...this.#dead.values()].flatMap(({ absence }) => absence ?? [])]
  }

  /** What a node was when it died. */
  detailsOf(id: string): ViewDetails | undefined {
    return this.#dead.get(id)?.details
  }

  handleEnter(peer: Peer, now: number): void {
    const marks = marksOf(peer)
    const life: Life = { marks, enteredAt: now, activeAt: now, formerMs: 0, has: 'nothing' }
    this.#lives.set(peer.uuid, life)
    const former =
      this.#dead.get(peer.uuid) ??
      bestOf([...this.#dead.values()].reverse(), (dead) => likeness(dead.marks, marks))
    if (former !== undefined) this.#replace(former, peer.uuid)
  }

  /** A peer has been quiet since `at`. */
  handleQuiet(uuid: string, at: number): void {
    const life = this.#lives.get(uuid)
    if (life !== undefined) life.quietAt = at
  }

  /** Notices the quiet peers that are heard again. */
  look(): void {
    for (const [uuid, life] of this.#lives) {
      if (life.quietAt !== undefined && this.#lyre.peer(uuid)?.state === 'entered')
        life.quietAt = undefined
    }
  }

  /** A peer has shown that it does more than look around. */
  handleWork(uuid: string, what: 'work' | 'values', now: number): void {
    const life = this.#lives.get(uuid)
    if (life === undefined) return
    if (what === 'values') life.activeAt = now
    if (life.has !== 'values') life.has = what
  }

  handleExit(peer: Peer, cause: ExitCause, now: number): void {
    const life = this.#lives.get(peer.uuid)
    if (life === undefined) return
    this.#lives.delete(peer.uuid)
    const silentMs = cause === 'expired' ? this.#lyre.timeouts.expiredTimeoutMs : 0
    const [heir, { enteredAt: heirAt = now } = {}] = this.#findHeir(life, now) ?? []
    const at = Math.round(Math.max(life.activeAt, Math.min(now - silentMs, heirAt)))
    this.#table.end(peer.uuid, at)
    const node: ViewNode = { ...nodeOf(peer), condition: 'gone' }
    const formerMs = life.formerMs + at - life.enteredAt
    const { marks } = life
    const hasLeft = cause === 'goodbye'
    const isOver = marks.role === 'visitor' && hasLeft && marks.id === undefined
    const dead: Dead = {
      node: { ...node, death: { at, hasLeft } },
      details: lastDetailsOf(peer),
      marks,
      absence: isOver ? undefined : absenceOf(peer, life),
      formerMs,
      has: life.has,
    }
    if (heir !== undefined) {
      this.#replace(dead, heir)
      return
    }
    if (isKept(peer, dead)) this.#dead.set(peer.uuid, dead)
    else this.#table.forget(peer.uuid)
    if (this.#dead.get(peer.uuid)?.absence === undefined) {
      this.#table.hide(peer.uuid)
      this.#leaving = [...this.#leaving.slice(1 - DEAD_MAX), { node, at: now }]
    }
    if (this.#dead.size > DEAD_MAX) this.dismiss(leastOf([...this.#dead.values()])!.node.id)
  }

  /** Forgets a dead node, or all of them for `*`. @returns their absences. */
  dismiss(id: string): Absence[] {
    return (id === '*' ? [...this.#dead.keys()] : [id]).flatMap((each) => {
      const absence = this.#dead.get(each)?.absence
      if (this.#dead.delete(each)) this.#table.forget(each)
      return absence ?? []
    })
  }

  /** Forgets the dead nodes of these devices. */
  dismissDevices(ids: ReadonlySet<string>): void {
    for (const { node } of [...this.#dead.values()]) {
      if (node.device !== undefined && ids.has(node.device.id)) this.dismiss(node.id)
    }
  }

  /** Takes the rows of a dead node out of the table, because the living need them more. The node stays. */
  makeRoom(): void {
    const least = leastOf([...this.#dead.values()].filter(({ node }) => this.#table.has(node.id)))
    if (least !== undefined) this.#table.forget(least.node.id)
  }

  /** A program that crashes and restarts is back before its earlier run has exited. A node that ran beside it is another machine. */
  #findHeir(ended: Life, now: number): [uuid: string, life: Life] | undefined {
    const { marks, enteredAt, activeAt, quietAt } = ended
    const heardAt = Math.max(activeAt, quietAt ?? now - this.#lyre.timeouts.evasiveTimeoutMs)
    const isLater = (life: Life): boolean => {
      if (marks.id === undefined) return life.enteredAt > heardAt && life.formerMs === 0
      const fromAt = Math.max(enteredAt, heardAt - OVERLAP_MS)
      return life.marks.id === marks.id && life.enteredAt >= fromAt
    }
    for (const life of this.#lives.values()) if (!isLater(life)) tellApart(marks, life.marks)
    const later = [...this.#lives].filter(([, life]) => isLater(life))
    return bestOf(later, ([, life]) => likeness(marks, life.marks))
  }

  #replace({ node, marks, formerMs, has }: Dead, uuid: string): void {
    const life = this.#lives.get(uuid) as Life
    passOn(marks, life.marks)
    life.formerMs = formerMs
    if (life.has !== 'values' && has !== 'nothing') life.has = has
    this.#dead.delete(node.id)
    this.#table.inherit(uuid, node.id)
  }
}

/** The first of those with the highest score above 0. */
function bestOf<Item>(all: readonly Item[], scoreOf: (item: Item) => number): Item | undefined {
  return all.filter((item) => scoreOf(item) > 0).sort((a, b) => scoreOf(b) - scoreOf(a))[0]
}

/** The shortest life goes first, so that a flood of new names does not push out a sensor. */
function leastOf(all: Dead[]): Dead | undefined {
  return all.sort((one, other) => one.formerMs - other.formerMs)[0]
}

function absenceOf({ uuid, name, headers }: Peer, { enteredAt }: Life): Absence {
  return { subjects: [name, taggedName(name, headers[ID_HEADER] ?? uuid)], enteredAt }
}

/** Whether people want to know that a node is gone, or what it has set. */
function isKept(peer: Peer, { node, has, formerMs, marks }: Dead): boolean {
  if (node.kind === 'browser') return false
  if (marks.role === 'visitor' && has !== 'values') return false
  if (!node.death?.hasLeft) return true
  return has !== 'nothing' && !(isNameless(peer) && formerMs < TRIAL_MS)
}

/** The groups of applications. */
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
