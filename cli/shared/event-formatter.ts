// Describes events for people. Control characters from peers are removed, so that no name or
// message can move the cursor, change colours or imitate a line of somebody else.

import { readableContent } from '../../protocol/services/exact-shouts.ts'
import { compareTexts } from '../../src/base/sort-order.ts'
import { MESSAGE_LENGTH_MAX, pluralize, sanitize } from '../../src/base/wording.ts'
import {
  causesOf,
  type Evidence,
  type ExitCause,
  type Finding,
  findingsOf,
  type Lyre,
  type LyreEvent,
  type OverrunEvent,
  type Peer,
  text,
  type WarningEvent,
} from '../../src/index.ts'
import { type ColourDepth, Colours } from '../terminal/colours.ts'
import { styled } from '../terminal/control-characters.ts'
import { formatAge } from '../terminal/durations.ts'
import type { Prompt } from '../terminal/terminal.ts'
import { personOf } from './absent-peers.ts'
import type { RoomSummary } from './chat-rooms.ts'

/** Longer names and messages are cut. */
const NAME_LENGTH_MAX = 40
const CUT = '… (the rest is too long to show)'
/**
 * The prompt lists at most this many rooms with unread messages, and truncates their names to
 * PROMPT_NAME_LENGTH_MAX.
 */
const PROMPT_ROOMS_MAX = 3
const PROMPT_NAME_LENGTH_MAX = 20
/** How many results of #appearanceOf() are cached. */
const APPEARANCES_MAX = 4_096

const CAUSES: Readonly<Record<ExitCause, string>> = {
  goodbye: 'it left',
  expired: 'it was silent for too long',
  restart: 'it restarted',
  link: 'the connection to it was lost',
  sequence: 'some of its messages were lost',
  limit: 'it read too slowly and its queue was full',
  refused: 'it broke the protocol, or its device is refused',
  stop: 'this node stopped',
}

/** Formats events, messages and the prompt as text. */
export class EventFormatter {
  readonly #lyre: Lyre
  readonly #coloured: boolean
  readonly #colours: Colours
  readonly #ownName: RegExp
  readonly #appearances = new Map<string, string>()

  constructor(lyre: Lyre, { depth }: { readonly depth: ColourDepth }) {
    this.#lyre = lyre
    this.#coloured = depth > 1
    this.#colours = new Colours(depth)
    const quote = (name: string) => name.replaceAll(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
    // The user part alone also counts as a mention: `ada` for ada@laptop.
    const [, user = sanitize(lyre.name), host = ''] =
      /^(.+)(@[^@]+)$/.exec(sanitize(lyre.name)) ?? []
    const pattern = user.trim() === '' ? '[]' : `${quote(user)}(?:${quote(host)})?`
    this.#ownName = new RegExp(`(?<![\\p{L}\\p{N}_])${pattern}(?![\\p{L}\\p{N}_])`, 'giu')
  }

  /** Describes an event in one or more lines. */
  describe(event: LyreEvent | OverrunEvent): string {
    switch (event.type) {
      case 'enter':
        return this.notice(
          `${this.nameOf(event.peer)} enters, from ${sanitize(event.peer.endpoint)}`,
        )

      case 'exit': {
        this.#colours.release(personOf(event.peer))
        const { peer, cause, lost } = event
        const why = cause === 'goodbye' ? [] : [CAUSES[cause]]
        if (lost > 0) why.push(`${pluralize(lost, 'message')} of ours may not have arrived`)
        const rest = why.length === 0 ? '' : `: ${why.join('; ')}`
        return this.notice(`${this.nameOf(peer)} exits (${cause})${rest}`)
      }

      case 'join':
        return this.notice(`${this.nameOf(event.peer)} joins ${sanitize(event.group)}`)
      case 'leave':
        return this.notice(`${this.nameOf(event.peer)} leaves ${sanitize(event.group)}`)
      case 'leader':
        return this.notice(`${this.nameOf(event.peer)} leads ${sanitize(event.group)}`)
      case 'value':
        return this.notice(
          `${this.nameOf(event.peer)}: ${sanitize(event.key)} ${showValue(event.value)}`,
        )
      case 'evasive':
        return this.notice(`${this.nameOf(event.peer)} is evasive: it has sent nothing for a while`)
      case 'silent':
        return this.notice(`${this.nameOf(event.peer)} is silent: it does not answer`)

      case 'shout':
        return this.#message(event.peer, `[${sanitize(event.group)}]`, event.content)
      case 'whisper':
        return this.#message(event.peer, '(whisper)', event.content)
      case 'warning':
        return warningLines(event)
          .map((line) => this.notice(line))
          .join('\n')
      case 'overrun':
        return this.notice(`too many events at once: ${event.count} are not shown`)
      case 'stop':
        return this.notice('you have left')
    }
  }

  /** Why a peer has left. */
  causeOf(cause: ExitCause): string {
    return CAUSES[cause]
  }

  /** Formats a status line, as opposed to a message. */
  notice(line: string): string {
    return this.#dim(`* ${line}`)
  }

  /** Formats a message that this node has sent to a group or to one peer. */
  own(body: string, to: { readonly group: string } | { readonly peer: Peer }): string {
    const where = 'group' in to ? `[${sanitize(to.group)}]` : `(whisper to ${this.nameOf(to.peer)})`
    const name = this.#bold(sanitize(this.#lyre.name, NAME_LENGTH_MAX))
    return messageLines(body, { where, name, show: sanitize })
  }

  /** Formats a message from before we joined the group, with its age. */
  earlier(
    body: Pick<Peer, 'uuid' | 'name'> & { readonly text: string; readonly ageMs: number },
    group: string,
  ): string {
    const where = `${this.#dim(`(earlier, ${formatAge(body.ageMs)} ago)`)} [${sanitize(group)}]`
    const show = (line: string) => this.#named(sanitize(line))
    return messageLines(body.text, { where, name: this.nameOf(body), show })
  }

  /** Whether a message contains our name as a word. */
  isNamed(content: readonly Uint8Array[]): boolean {
    return beginningOf(content).search(this.#ownName) >= 0
  }

  /** The name of a peer, with digits of its uuid if another node has a similar name. */
  nameOf({ uuid, name }: Pick<Peer, 'uuid' | 'name'>): string {
    const shown = sanitize(name, NAME_LENGTH_MAX)
    const appearance = this.#appearanceOf(name)
    const isLike = (other: string) => other === name || this.#appearanceOf(other) === appearance
    // A name that already ends in `#` and six digits also gets a suffix, so that a peer cannot
    // imitate another one.
    const unique =
      appearance !== '' &&
      !/#[0-9a-f]{6}$/.test(appearance) &&
      !isLike(this.#lyre.name) &&
      this.#lyre.peers().every((peer) => peer.uuid === uuid || !isLike(peer.name))
    return unique ? shown : `${shown}#${uuid.slice(0, 6)}`
  }

  /**
   * Prefixes each line with its arrival time `at`, and with the day unless that is today. Times are
   * in milliseconds since the epoch.
   */
  timed(shown: string, { at, now }: { readonly at: number; readonly now: number }): string {
    const time = this.#dim(formatTime({ at, now }))
    return lines(shown)
      .map((line) => `${time} ${line}`)
      .join('\n')
  }

  /** The visible part of a name: two names with the same result look the same. */
  #appearanceOf(name: string): string {
    let appearance = this.#appearances.get(name)
    if (appearance === undefined) {
      const seen = sanitize(name, NAME_LENGTH_MAX).replaceAll(/\p{Cf}/gu, '')
      appearance = seen.replaceAll(/\s+/g, ' ').trim().normalize()
      if (this.#appearances.size >= APPEARANCES_MAX) this.#appearances.clear()
      this.#appearances.set(name, appearance)
    }
    return appearance
  }

  /** Formats the prompt: the name of the current room, and the unread counts of the other rooms. */
  prompt(
    group: string | undefined,
    rooms: readonly RoomSummary[],
    { isAway = false }: { readonly isAway?: boolean } = {},
  ): Prompt {
    const name = group === undefined ? '(no group)' : sanitize(group, NAME_LENGTH_MAX)
    const here = isAway ? `${name} [away]` : name
    const unread = rooms.filter((room) => room.unreadCount > 0)
    const counts = unread.slice(0, PROMPT_ROOMS_MAX).map((room) => ({
      text: `${sanitize(room.group, PROMPT_NAME_LENGTH_MAX)} ${room.unreadCount}${room.named ? '!' : ''}`,
      named: room.named,
    }))
    const more = unread.length > counts.length ? [`+${unread.length - counts.length}`] : []
    const others = (paint: (text: string) => string) => {
      const texts = counts.map((count) => (count.named ? paint(count.text) : count.text))
      return counts.length === 0 ? '' : ` (${[...texts, ...more].join(', ')})`
    }
    return {
      plain: `${here}${others(String)}> `,
      styled: `${this.#bold(here)}${others((count) => this.#bold(count))}${this.#bold('>')} `,
    }
  }

  #message(peer: Peer, where: string, content: readonly Uint8Array[]): string {
    const name = this.#colours.paint(personOf(peer), this.nameOf(peer))
    const body = beginningOf(content)
    return messageLines(body, { where, name, show: (line) => this.#named(sanitize(line)) })
  }

  #named(line: string): string {
    return line.replaceAll(this.#ownName, (name) => this.#bold(name))
  }

  #bold(part: string): string {
    return this.#coloured ? styled(part, 1, 22) : part
  }

  #dim(part: string): string {
    return this.#coloured ? styled(part, 2, 22) : part
  }
}

/**
 * Decodes only the part of a message that is shown, because the whole message may not fit into the
 * heap.
 */
export function beginningOf(content: readonly Uint8Array[]): string {
  // A UTF-16 code unit takes at most three bytes of UTF-8. Two more units allow for a character
  // that is cut in half.
  let left = 3 * (MESSAGE_LENGTH_MAX + 2)
  const frames = readableContent(content).map((frame) => {
    const part = frame.subarray(0, left)
    left -= part.length
    return part
  })
  return shortened(text(frames))
}

/** A message, or its beginning with a note that it is longer. */
export function shortened(body: string): string {
  if (body.length <= MESSAGE_LENGTH_MAX) return body
  return body.slice(0, MESSAGE_LENGTH_MAX - CUT.length) + CUT
}

/**
 * Every line of a message begins with the group and the name, so that a peer cannot imitate others.
 * A message that begins with `/me` describes what its sender does.
 */
function messageLines(
  body: string,
  options: {
    readonly where: string
    readonly name: string
    readonly show: (line: string) => string
  },
): string {
  const { where, name, show } = options
  const action = /^\/me\s+(.*)$/s.exec(body)?.[1]
  const head = action === undefined ? `${where} ${name}:` : `${where} * ${name}`
  return lines(withoutLineEnd(action ?? body))
    .map((line) => `${head} ${show(line)}`)
    .join('\n')
}

/**
 * Formats `at` as hours and minutes, plus the day unless that is today. Times are in milliseconds
 * since the epoch.
 */
export function formatTime({ at, now }: { readonly at: number; readonly now: number }): string {
  const date = new Date(at)
  const two = (number: number) => String(number).padStart(2, '0')
  const time = `${two(date.getHours())}:${two(date.getMinutes())}`
  if (date.toDateString() === new Date(now).toDateString()) return time
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${time}`
}

/** Possible reasons why a node has no peers, each with its remedy. The likeliest comes first. */
export function hintsOf(evidence: Evidence): string[] {
  // A firewall that drops beacons explains nothing once the node has found other machines.
  const codes = findingsOf(evidence).map(({ code }) => code)
  const hasFoundOthers = codes.includes('peers-there') && !codes.includes('only-local-peers')
  return causesOf(evidence)
    .filter(({ code }) => !hasFoundOthers || code !== 'own-beacons-missing')
    .flatMap((cause) => [sanitize(cause.seen), remedyOf(cause)])
}

/**
 * Formats a warning with its causes and their remedies. The likeliest cause is not repeated,
 * because the warning's text names it.
 */
export function warningLines({ text, causes }: WarningEvent): string[] {
  const [likeliest, ...others] = causes
  const result = [sanitize(text)]
  if (likeliest !== undefined) result.push(remedyOf(likeliest))
  for (const cause of others) result.push(sanitize(cause.seen), remedyOf(cause))
  return result
}

function remedyOf({ remedy }: Finding): string {
  return `  ${sanitize(remedy)}`
}

function lines(text: string): string[] {
  return text.split(/\r?\n/)
}

/**
 * Removes a trailing newline, as sent by `uptime | lyre send -`, so that it is not shown as an
 * empty line.
 */
export function withoutLineEnd(text: string): string {
  return text.replace(/\r?\n$/, '')
}

/** Whether a value key or a group name is used internally by one of Lyre's libraries. */
export function isInternal(name: string): boolean {
  return name.startsWith('lyre/')
}

/** The headers of a peer as `key=value`, without those that Lyre itself sets. */
export function headersOf({ headers }: Peer): string[] {
  return Object.entries(headers)
    .filter(([key]) => !/^(X-LYRE-|X-PUBLICKEY$|lyre-)/.test(key))
    .sort(([one], [other]) => compareTexts(one, other))
    .map(([key, value]) => `${key}=${value}`)
}

/** Formats a live value for one line of output. */
export function showValue(value: unknown): string {
  if (value === undefined) return 'is gone'
  if (value instanceof Uint8Array) return pluralize(value.length, 'byte')
  return sanitize(typeof value === 'string' ? value : JSON.stringify(value))
}
