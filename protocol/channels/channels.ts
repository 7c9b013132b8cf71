// The "mark", a first frame that assigns a whisper to a channel, and the names of the groups behind
// channels.
// Spec: channels.md.

import { fromUtf8, type Uuid, utf8 } from '../base/bytes.ts'
import type { Frames } from '../zre/zre.ts'

/** The groups of channels begin with this. */
const PREFIX = '~lyre/'
/** The first byte of each mark, and of each group of Lyre's own. Most messages have another. */
export const TILDE = 0x7e
/**
 * The longest name of a channel, in bytes. An `open` mark has to fit the name, the group prefix and
 * a uuid into one frame.
 */
export const CHANNEL_BYTES_MAX = 200
/** The size of the longest mark, which opens a channel and has the uuid of its receiver. */
const MARK_BYTES_MAX = PREFIX.length + CHANNEL_BYTES_MAX + 2 + 32

/** The channel that a collector of logs opens. */
export const LOG_CHANNEL = 'lyre/log'
const LOG_MARK = /* @__PURE__ */ utf8(/* @__PURE__ */ groupOfChannel(LOG_CHANNEL))
const CALLS_MARK = /* @__PURE__ */ utf8(/* @__PURE__ */ groupOfChannel('lyre/calls'))

/**
 * The group to which member-list requests and replies are sent (members.md). No node can join it:
 * its name is not a valid channel name.
 */
export const MEMBERS_GROUP = '~lyre/lyre/members\n'
/** A SHOUT to this group says that its sender exits (harmony.md 6.10). No node joins it either. */
export const EXIT_GROUP = '~lyre/lyre/exit\n'
/**
 * A SHOUT to this group says whether the program of its sender is behind with its messages
 * (links.md 8). No node joins it either.
 */
export const BEHIND_GROUP = '~lyre/lyre/behind\n'
/** A SHOUT to this group says that the program of its sender waits (links.md 8.4). */
export const WAITING_GROUP = '~lyre/lyre/waiting\n'
/**
 * A SHOUT to this group says how many messages its sender has read before its GOODBYE
 * (harmony.md 6.13). No node joins it either.
 */
export const READ_GROUP = '~lyre/lyre/read\n'
/** A node is in this group until its program runs (members.md, "The start"). */
export const STARTING_GROUP = '~lyre/lyre/starting'
/** A node is in this group from its event `stop` to its goodbye (harmony.md 6). */
export const STOPPING_GROUP = '~lyre/lyre/stopping'
/** A node is in this group if peers reach it through a forwarded port (harmony.md 5.20). */
export const FORWARDED_GROUP = '~lyre/lyre/forwarded'

/**
 * What the first frame of a whisper says. `plain`: the rest is a whisper of the application itself.
 */
export type ChannelMark =
  | {
      readonly type: 'open'
      readonly name: string
      readonly uuid: string
      /** The revision of the channel's protocol that the sender reads. Default: 0. */
      readonly revision?: number
    }
  | { readonly type: 'close' | 'message'; readonly name: string }
  | { readonly type: 'plain' }

/** The group of a channel. */
export function groupOfChannel(name: string): string {
  return PREFIX + name
}

/**
 * The companion group for members of `group` that only send requests there, and answer none
 * (members.md 2.6).
 */
export function idleGroupOf(group: string): string {
  return `${PREFIX}lyre/idle/${group}`
}

/** The channel of a group, or undefined if it is a group of the application. */
export function channelOfGroup(group: string): string | undefined {
  return group.startsWith(PREFIX) ? group.slice(PREFIX.length) : undefined
}

/** The groups of the application among these. */
export function publicGroups(groups: Iterable<string>): string[] {
  return [...groups].filter((group) => channelOfGroup(group) === undefined)
}

/** Whether the first frame of a whisper looks like a mark. */
export function hasChannelPrefix([first]: Frames): boolean {
  return first?.[0] === TILDE && fromUtf8(first.subarray(0, PREFIX.length)) === PREFIX
}

/**
 * Whether the first frame of a whisper says that it carries logs. It is then no message of the
 * application (channels.md 3.5).
 */
export function isOfLog(first: Uint8Array | undefined): boolean {
  return first?.[0] === TILDE && isSame(first, LOG_MARK)
}

/** Whether the first frame of a whisper says that it belongs to the channel of calls. */
export function isOfCalls(first: Uint8Array | undefined): boolean {
  return first !== undefined && isSame(first, CALLS_MARK)
}

/**
 * Caches the mark of the last message. Most messages repeat it, and decoding it would be the
 * slowest part of handling them.
 */
let last: { readonly bytes: Uint8Array; readonly mark: ChannelMark } | undefined

/**
 * Reads the mark of a whisper.
 * @returns undefined if it has none.
 */
export function decodeMark(content: Frames): ChannelMark | undefined {
  const [first] = content
  if (first?.[0] !== TILDE) return undefined
  if (last !== undefined && isSame(first, last.bytes)) return last.mark
  const mark = readMark(content)
  if (mark?.type === 'message') last = { bytes: first.slice(), mark }
  return mark
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  for (let index = one.length - 1; index >= 0; index--) {
    if (one[index] !== other[index]) return false
  }
  return true
}

function readMark(content: Frames): ChannelMark | undefined {
  const first = content[0] as Uint8Array
  if (first.length > MARK_BYTES_MAX || !hasChannelPrefix(content)) return undefined
  const [name = '', sign, revision] = fromUtf8(first).slice(PREFIX.length).split('\n')
  if (sign === undefined) return name === '' ? { type: 'plain' } : { type: 'message', name }
  if (name === '' || content.length > 1) return undefined
  if (sign === '-') return { type: 'close', name }
  if (!sign.startsWith('+')) return undefined
  const open = { type: 'open', name, uuid: sign.slice(1) } as const
  return revision === undefined ? open : { ...open, revision: Number(revision) }
}

/** Encodes the first frame of a whisper. */
export function encodeMark(mark: ChannelMark): Uint8Array {
  if (mark.type === 'plain') return utf8(PREFIX)
  const { type, name } = mark
  const sign = type === 'open' ? `\n+${mark.uuid}` : type === 'close' ? '\n-' : ''
  const revision = type === 'open' && mark.revision ? `\n${mark.revision}` : ''
  return utf8(PREFIX + name + sign + revision)
}

/** Whether a channel can have this name: 1 to 200 bytes without control characters. */
export function isChannelName(name: unknown): name is string {
  if (typeof name !== 'string' || name === '' || utf8(name).length > CHANNEL_BYTES_MAX) return false
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they separate the parts of a mark.
  return !/[\u0000-\u001f]/.test(name)
}

/**
 * Encodes the mark that opens a channel to a peer. It contains the receiver's uuid, so that other
 * content is not mistaken for it.
 */
export function encodeOpening(name: string, receiver: Uuid, revision = 0): Uint8Array {
  return encodeMark({ type: 'open', name, uuid: receiver, revision })
}
