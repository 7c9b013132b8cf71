// The rules by which a deploy, `lyre install` and the updater's monitor judge a running program.

import { formatSize } from '../../base/sizes.ts'
import type { Settings } from '../../project/installed-settings.ts'
import type { Heartbeat, Heartbeats } from './heartbeats.ts'

/** How long a program may load. A node that starts later is not one "from its start". */
export const LOADING_MS = 120_000
/** A node writes a heartbeat each second, so an older one is overdue. */
export const OVERDUE_MS = 2_000

/** A running program at one instant. Instants are milliseconds since the boot. */
export interface Observation extends Heartbeats {
  readonly now: number
  readonly startedAt: number
  readonly memoryBytes: number
}

/** What a program has to fulfil. */
export interface Limits extends Pick<Settings, 'memoryBytesMax'> {
  /** How long the event loop of a node may stand still. */
  readonly blockedMs: number
  readonly needsNode: boolean
}

export interface Fault {
  readonly kind: 'memory' | 'blocked' | 'no-node'
  /** The words that follow the name of the unit. */
  readonly text: string
}

export function faultOf(seen: Observation, limits: Limits): Fault | undefined {
  const { memoryBytesMax, blockedMs, needsNode } = limits
  if (memoryBytesMax && memoryBytesMax !== 'auto' && seen.memoryBytes > memoryBytesMax) {
    const text = `has used ${formatSize(seen.memoryBytes)} of memory, more than its limit ("memoryMax" in a project file, otherwise --memory-max)`
    return { kind: 'memory', text }
  }
  if (blockedNodesOf(seen, blockedMs).length > 0) {
    return { kind: 'blocked', text: 'is blocked: its event loop stands still' }
  }
  if (needsNode && seen.nodes.length === 0) {
    return { kind: 'no-node', text: 'has no node, although it kept one before' }
  }
  return undefined
}

export function blockedNodesOf({ nodes, now }: Observation, blockedMs: number): Heartbeat[] {
  return nodes.filter(({ at }) => now - at > blockedMs)
}

/**
 * Extends a time limit for a program that is known to need `loadMs` until its node starts. A
 * program that keeps no node has no limit.
 */
export function allowFor(limitMs: number, loadMs: number | undefined): number {
  return loadMs === undefined ? Number.POSITIVE_INFINITY : limitMs + 2 * loadMs
}

/** How long the program took to start the node that it keeps. Undefined if it keeps none. */
export function loadMsOf({ nodes, hasEndedNode, startedAt, now }: Observation): number | undefined {
  const firstAt = Math.min(...nodes.map((node) => node.startedAt))
  // If the nodes of a program come and go, only its age shows that one of them stays.
  const isKept = !hasEndedNode || now - firstAt > LOADING_MS
  const loadMs = Math.max(0, Math.round(firstAt - startedAt))
  return isKept && loadMs <= LOADING_MS ? loadMs : undefined
}
