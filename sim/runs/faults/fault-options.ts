// The options that say which faults a run has, and how often.

/**
 * How a partition divides the machines. `halves`: in two halves. `coin`: at random. `isolate`: one
 * machine from the others. `bridge`: in halves with one machine that reaches both. `oneway`: in one
 * direction only.
 */
export type PartitionShape = 'halves' | 'coin' | 'isolate' | 'bridge' | 'oneway'

/**
 * How a node crashes. `power`: its machine loses power. `kill`: only the process ends, and the
 * system closes its connections.
 */
export type CrashKind = 'power' | 'kill'

/**
 * What happens to a request of fetch(). `outage`: it reaches no server. `delay`: it and its answer
 * are late. `503`: it gets that status, and is not carried out. `lost`: it is carried out, but its
 * answer is lost.
 */
export type FetchFault = 'outage' | 'delay' | '503' | 'lost'

/** How an application reads a stream of events: with a delay after each, or not at all. */
export type ReaderKind = 'slow' | 'never'

/**
 * The faults of a run, as plain JSON. 0 switches a fault off. Names with `Gap` are mean times
 * between two faults.
 */
export interface Faults {
  /** Probability that a datagram is lost. */
  readonly loss: number
  /** Mean length of bursts in which all datagrams are lost. */
  readonly burstMs: number
  readonly burstGapMs: number
  /** Probability that a datagram arrives twice. */
  readonly duplicate: number
  /** Probability that a datagram is delayed, so that later ones overtake it. */
  readonly reorder: number
  /** Longest such delay. */
  readonly reorderMs: number
  /** Probability that a datagram has a wrong bit or is cut short. */
  readonly damage: number
  /**
   * Share of pairs of nodes between which broadcasts do not get through. Only one direction of each
   * such pair fails.
   */
  readonly deaf: number
  readonly latencyMs: number
  readonly jitterMs: number
  /** Bytes a second of each connection. 0: no limit. */
  readonly bandwidthBytes: number
  /** Maximum bytes of a connection in flight or unread. */
  readonly windowBytes: number
  /** Most bytes that arrive in one piece. */
  readonly chunkBytes: number
  /** Longest time for which connections between two nodes deliver nothing. */
  readonly stallMs: number
  readonly stallGapMs: number
  readonly resetGapMs: number
  /** The most bytes that still pass before a connection is reset. */
  readonly resetBytes: number
  readonly partitions: readonly PartitionShape[]
  readonly partitionMs: number
  readonly partitionGapMs: number
  /**
   * Time between swizzles: the links of some nodes break one by one, and come back in another
   * order.
   */
  readonly swizzleGapMs: number
  /** Longest time for which a process is paused. */
  readonly pauseMs: number
  readonly pauseGapMs: number
  readonly crashes: readonly CrashKind[]
  readonly crashGapMs: number
  /** Mean time until a crashed node is replaced by a new one. */
  readonly downMs: number
  /** Whether the new node has the port of the crashed one. */
  readonly portReuse: boolean
  /** Whether the new node has the uuid of the crashed one. */
  readonly sameUuid: boolean
  /** Time between changes of a machine's address. The node restarts some seconds after each. */
  readonly moveGapMs: number
  /** Largest error of the machines' clocks in parts per million. It also lasts during the calm. */
  readonly driftPpm: number
  /** How many sockets a process may have. 0: no limit. */
  readonly descriptorsMax: number
  /**
   * Longest time for which datagrams to half of the machines are held back, as with WiFi power
   * saving.
   */
  readonly powerSaveMs: number
  /** Longest of the repeated short pauses of a quarter of the processes. */
  readonly stutterMs: number
  readonly stutterGapMs: number
  /** Probability that an event handler of an application throws. */
  readonly throws: number
  /** How applications read their streams of events. */
  readonly readers: readonly ReaderKind[]
  /** Time between brownouts: the data of a machine no longer gets out, and then its power fails. */
  readonly brownoutGapMs?: number
  /** Time between power failures of all machines. */
  readonly blackoutGapMs?: number
  /** Longest time for which a whole machine sleeps. */
  readonly sleepMs?: number
  readonly sleepGapMs?: number
  /** Largest step of a wall clock, forward or back. */
  readonly clockMs?: number
  readonly clockGapMs?: number
  /** Longest time for which a disk is full. */
  readonly fullMs?: number
  readonly fullGapMs?: number
  /** Longest time for which a disk is read-only. */
  readonly readOnlyMs?: number
  readonly readOnlyGapMs?: number
  /** Time until the next machine is restored from a backup. */
  readonly restoreGapMs?: number
  /** Time until the next machine gets a copy of another's disk. */
  readonly cloneGapMs?: number
  /** Time until the next file on a disk is damaged. */
  readonly corruptGapMs?: number
  /** Larger packets of connections vanish. */
  readonly packetBytesMax?: number
  /** Each new connection breaks after this many bytes. */
  readonly connectionBytesMax?: number
  /** How much longer a sync takes on half of the machines. */
  readonly syncMs?: number
  /** What happens to the requests of programs that have the option `fetch`. */
  readonly fetches?: readonly FetchFault[]
  readonly fetchGapMs?: number
  /** Longest time for which the link between two machines carries only 0.5 to 10 Mbit/s. */
  readonly slowMs?: number
  readonly slowGapMs?: number
  /** Whether one machine answers no dials while the faults last. */
  readonly firewall?: boolean
}
