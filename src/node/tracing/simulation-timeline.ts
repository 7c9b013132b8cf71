// The timeline of a simulated run, for people to read. The simulator produces it, and lyre/web
// shows it.

/** `trouble`: a node has noticed a problem. `fault`: the simulator has caused one. */
export type MomentKind = 'change' | 'message' | 'trouble' | 'fault'

/** The condition of a node. */
export type NodeCondition =
  | 'here'
  | 'evasive'
  | 'silent'
  | 'asleep'
  | 'crashed'
  | 'unpowered'
  | 'gone'

/** The state of the node on one machine. */
export interface NodeFacts {
  /**
   * The node's name, as used in findings and traces. The next node on the same machine gets another
   * name.
   */
  readonly name: string
  readonly condition: NodeCondition
  readonly uuid: string
  readonly endpoint: string
  readonly headers: Readonly<Record<string, string>>
  readonly groups: readonly string[]
}

/** A fault that lasts. */
export interface LastingFault {
  readonly key: string
  readonly text: string
  /** When it ends by itself. */
  readonly untilAt?: number
  /**
   * Groups of machines that cannot reach each other. If there is only one group, it is cut off from
   * all other machines.
   */
  readonly sides?: readonly (readonly string[])[]
  /** Whether the sides are those of a partition. A stall also has sides. */
  readonly isPartition?: boolean
}

/** One thing that happened, and what it changed. */
export interface Moment {
  /** Milliseconds. */
  readonly at: number
  readonly kind: MomentKind
  /** The name of the node that is the subject of `text`. */
  readonly who?: string | undefined
  readonly text: string
  /** The machine at which it happened. */
  readonly node?: string | undefined
  /** The other machine. */
  readonly peer?: string | undefined
  readonly group?: string | undefined
  /** New facts about the node. */
  readonly facts?: Partial<NodeFacts>
  /** The name of a peer, and how the node sees it from now on. */
  readonly sees?: readonly [name: string, condition: NodeCondition]
  readonly begins?: LastingFault
  /** Ends the faults whose keys begin with this text. */
  readonly ends?: string
}
