// The names in a list of faults, and how the compiler checks them.

/**
 * All fault names. Plans, schedules and digests depend on this order, so add new kinds at the end.
 */
// biome-ignore format: one line for each name would hide the order.
export const FAULT_NAMES = [
  'loss', 'burst', 'duplicate', 'reorder', 'damage', 'deaf', 'latency', 'bandwidth', 'window', 'split', 'stall', 'reset', 'partition',
  'swizzle', 'pause', 'crash', 'portreuse', 'sameuuid', 'move', 'drift', 'descriptors', 'powersave', 'stutter', 'throws', 'reader',
  'brownout', 'blackout', 'sleep', 'clock', 'full', 'readonly', 'restore', 'clone', 'corrupt', 'mtu', 'breaks', 'slowsync', 'fetch',
  'slow', 'firewall',
] as const

/**
 * The unknown fault names in a string literal. Names that are only known at run time, or that are
 * quoted, are not checked.
 */
export type UnknownFaults<List extends string> = List extends `${infer First},${infer Rest}`
  ? UnknownFaults<First> | UnknownFaults<Rest>
  : List extends `${infer Name}=${string}`
    ? UnknownFaults<Name>
    : List extends ` ${infer Name}`
      ? UnknownFaults<Name>
      : List extends `${infer Name} `
        ? UnknownFaults<Name>
        : List extends
              | (typeof FAULT_NAMES)[number]
              | 'none'
              | 'swarm'
              | 'everyday'
              | ''
              | `${string}${'"' | "'" | '\n' | '\t'}${string}`
          ? never
          : Record<never, never> extends Record<List, true>
            ? never
            : List

/**
 * The list itself if it is valid. Otherwise a message, which the compiler shows in its type error.
 */
export type CheckedFaults<List extends string> = [UnknownFaults<List>] extends [never]
  ? List
  : `there is no fault ${UnknownFaults<List>}`
