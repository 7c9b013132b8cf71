// What the page shows. A real network and a recorded run both answer its queries with a view model.

import type {
  Moment,
  MomentKind,
  NodeCondition,
} from '../../src/node/tracing/simulation-timeline.ts'
import type { Control } from './controls.ts'
import type { ArchiveRow } from './feeds.ts'
import type { LinePart, LineQuery, TableChanges, TableCursor } from './values.ts'

/** How many bars a timeline has. */
export const BARS = 100

/** The part of the network or run that the user has selected. */
export interface ViewQuery {
  /** The id of the chosen node. */
  readonly node?: string | undefined
  /** Only members of this group. */
  readonly group?: string | undefined
  /** Whether the tab shows the shouts that `node` and `group` select. */
  readonly showsShouts?: boolean | undefined
  /** Asks for the changes of the table of values. */
  readonly table?: TableCursor | undefined
  /** Asks for the history of values. */
  readonly lines?: readonly LineQuery[] | undefined
  /** In a run: the virtual time to show. */
  readonly at?: number | undefined
  /** In a run, in place of `at`: how many moments have passed. */
  readonly step?: number | undefined
  /** In a run: go from there to the next event, or back to the previous one. */
  readonly move?: 1 | -1 | undefined
  /** Whether `move` stops at messages. */
  readonly withMessages?: boolean | undefined
}

/** A machine in the list of devices. */
export interface ViewDevice {
  readonly id: string
  readonly name: string
  readonly roles: readonly string[]
  /** Set if the node stands for a tab, or for a node behind a bridge, on that machine. */
  readonly via?: string
}

/** A machine in the list of devices that has no node here. */
export interface MissingDevice extends ViewDevice {
  /** When the server last heard one of its nodes, or else first missed it. */
  readonly missedAt: number
  readonly wasSeen: boolean
}

/** A node or a machine that a report of a program is about. */
export interface AlarmSubject {
  readonly name: string
  readonly machine?: ViewDevice | undefined
}

/** A node in the picture. */
export interface ViewNode {
  readonly id: string
  readonly name: string
  readonly condition: NodeCondition
  /** `host` serves the page. */
  readonly kind: 'program' | 'browser' | 'host'
  readonly groups: readonly string[]
  readonly device?: ViewDevice
  /**
   * In a real network, a dead node stays until it returns or is dismissed. `hasLeft`: it said
   * goodbye.
   */
  readonly death?: { readonly at: number; readonly hasLeft: boolean }
}

/** Something that a node reports as wrong. */
export interface ViewProblem {
  readonly code: string
  /** Whether the code is one of the program, and none of Lyre's. */
  readonly hasOwnCode: boolean
  /** The short id of the version whose update waits or has failed. */
  readonly version?: string
  readonly subject: string
  readonly text: string
  readonly severity: 'problem' | 'warning'
  /** When the problem began. For a loss, the time of the most recent loss. */
  readonly beganAt: number
  /** How many things were lost. Null unless it is a loss. */
  readonly count: number | null
}

/** What a node says about itself. */
export interface NodeStatus {
  /** The id of the node. */
  readonly node: string
  /** `pending`: its answer is on its way. `unknown`: it runs Zyre. */
  readonly state: 'known' | 'pending' | 'unknown'
  readonly startedAt: number | null
  readonly version: string | null
  readonly problems: readonly ViewProblem[]
  /** How many further problems it has. */
  readonly omittedCount: number
}

/** A running node's failure to update to the latest version of a file offer. */
export interface FailedUpdate {
  /** The id of the node. */
  readonly node: string
  /** The id of the version. */
  readonly id: string
  /** The name of the offer, or else that of its group. */
  readonly name: string
  readonly reason: string
  readonly at: number
}

/**
 * The connection between two nodes. `weak`: one does not hear the other. `cut`: a fault separates
 * them.
 */
export type ViewLink = readonly [one: string, other: string, state: 'up' | 'weak' | 'cut']

/** A line in the list of events. */
export interface ViewEvent
  extends Pick<Moment, 'at' | 'kind' | 'who' | 'text' | 'node' | 'peer' | 'group'> {
  /** Grows with each event. */
  readonly id: number
  /** The beginning of a message. */
  readonly quote?: string
}

/** An event that has just happened. */
export type NewViewEvent = Omit<ViewEvent, 'id' | 'at'>

/** The details of a node: tables of names and texts, by heading. */
export type ViewDetails = Readonly<Record<string, readonly (readonly [string, string])[]>>

/** How much happened when. */
export interface Timeline {
  readonly fromAt: number
  readonly toAt: number
  /** For each time slice: the number of events, and how many of them are problems. */
  readonly bars: readonly (readonly [number, number])[]
}

/** How a run ended. A `Verdict` of `lyre/sim` is one. */
export interface RunResult {
  readonly verdict: string
  readonly virtualSeconds?: number
  readonly finding?: {
    readonly invariant: string
    readonly at: number
    readonly node: string
    readonly peer: string
    readonly expected: string
    readonly seen: string
    /** The records that led there, the latest first. */
    readonly chain?: readonly { readonly at: number; readonly text: string }[]
  }
  /** The check of a scenario that failed. */
  readonly check?: {
    readonly name: string
    readonly at: number
    /** More about the failure, such as the error that the check threw. */
    readonly seen?: string
    /** The lines with which the terminal explains the failure. */
    readonly cause?: readonly string[]
  }
  /** The faults of the run in words, and when each began. */
  readonly faults?: readonly { readonly at: number; readonly text: string }[]
}

/** The place in a recorded run. */
export interface RunPosition {
  readonly title: string
  readonly at: number
  readonly step: number
  /** The faults at this time. */
  readonly faults: readonly string[]
  /**
   * The ids of the nodes on each side of the partitions at this time. Nodes that reach all others
   * are on no side.
   */
  readonly sides: readonly (readonly string[])[]
  /** Null while the run is being computed. */
  readonly result: RunResult | null
  /** The id of the node that the run's failure (its finding) names. */
  readonly failedNode: string | undefined
}

/** Whether the server has heard all nodes. */
export interface Answers {
  /**
   * Whether the server still waits for their first answers, so that an empty list means nothing
   * yet.
   */
  readonly isEarly: boolean
  /** The nodes that are known to be there, and have not answered. */
  readonly missing: readonly Pick<ViewNode, 'id' | 'name'>[]
}

/** Everything on the page, except the chat. */
export interface ViewModel {
  /**
   * The time of values, problems and deaths. It never jumps back, and has nothing to do with the
   * time of day.
   */
  readonly now: number
  readonly table?: TableChanges
  readonly lines?: readonly LinePart[]
  /** Whether any node has set a value. */
  readonly hasValues?: boolean
  /** The controls of all nodes. They come with the table. */
  readonly controls?: readonly Control[]
  /** The archives that the list of devices lets a tab read. Undefined for a simulated run. */
  readonly archives?: readonly ArchiveRow[]
  /** The problems that each node reports. Undefined for a simulated run. */
  readonly statuses?: readonly NodeStatus[]
  /**
   * Peers' reports of crashes, deduplicated, with the node's name as `subject`. Omits absences of
   * silent or dead nodes. None in a run.
   */
  readonly crashes?: readonly ViewProblem[]
  /** The reports with codes of their own that dead nodes had when they died. */
  readonly lastReports?: readonly Pick<NodeStatus, 'node' | 'problems'>[]
  /** The subjects of such reports and of current ones that are or were nodes or machines. */
  readonly alarmSubjects?: readonly AlarmSubject[]
  /** The file updates that have failed on running nodes. Undefined for a simulated run. */
  readonly failedUpdates?: readonly FailedUpdate[]
  /**
   * The devices in the device list that have no node here, except owners and dismissed devices.
   * Send a device's id to dismiss it.
   */
  readonly missingDevices?: readonly MissingDevice[]
  /** The names of the dead or missing nodes and devices that users have dismissed. */
  readonly dismissed?: readonly string[]
  /** The groups whose values and offers are missing, because the server avoids their streams. */
  readonly unheardGroups?: readonly string[]
  /** Which nodes have not answered the server yet. Undefined for a simulated run. */
  readonly answers?: Answers
  readonly nodes: readonly ViewNode[]
  readonly links: readonly ViewLink[]
  /** The latest first. */
  readonly events: readonly ViewEvent[]
  readonly details: ViewDetails | null
  readonly timeline: Timeline
  /** Null in a real network. */
  readonly run: RunPosition | null
}

/** The address for phones, and its QR code as rows of 0 and 1. */
export interface Invitation {
  readonly url: string
  readonly code: readonly string[]
}

/** The parts of the page's data that do not depend on the query. */
export interface PageFacts {
  readonly projectName?: string | undefined
  /** Null if only this machine can open the page. */
  readonly invitation: Invitation | null
  /** The group in which the chat begins. Null if tabs cannot be peers. */
  readonly room: string | null
  readonly isSealed: boolean
  /** Whether this is the dashboard of `lyre dev`, which has a network of its own. */
  readonly isDev: boolean
  /** False for a read-only page, and for a run. */
  readonly canAct: boolean
}

/**
 * Whether an event involves the chosen node or, if none is chosen, the chosen group.
 * @param members the node ids in that group.
 */
export function concerns(
  event: Pick<Moment, 'node' | 'peer' | 'group'>,
  { node, group }: ViewQuery,
  members: ReadonlySet<unknown>,
): boolean {
  if (node !== undefined) return event.node === node || event.peer === node
  if (group === undefined) return true
  return event.group === undefined ? members.has(event.node) : event.group === group
}

/** The nodes in a group, or all. */
export function membersOf(nodes: readonly ViewNode[], group: string | undefined): ViewNode[] {
  return nodes.filter(({ groups }) => group === undefined || groups.includes(group))
}

/** Whether the timeline marks an event. */
export function isProblem(kind: MomentKind): boolean {
  return kind === 'trouble' || kind === 'fault'
}
