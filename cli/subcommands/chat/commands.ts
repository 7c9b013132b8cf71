// Reads typed lines: the commands, the names of people, and the candidates for Tab.

import { similarNames } from '../../../src/base/nearest-name.ts'
import { compareTexts } from '../../../src/base/sort-order.ts'
import type { Peer } from '../../../src/index.ts'
import type { Completion } from '../../terminal/line-editor.ts'

/** All commands: their arguments, and what they do. */
export const COMMANDS = {
  join: ['GROUP', 'join a group, or go back to its room; also /join #a,#b'],
  leave: ['[GROUP]', 'leave this room, or others: /leave #a,#b'],
  part: ['[GROUP]', 'the same as /leave; also /close'],
  query: ['NAME [TEXT]', 'open a private room with one person; /part closes it'],
  next: ['', 'go to the next room with unread messages; also Alt-A'],
  rooms: ['', 'list your rooms, also /list; Alt-1 to Alt-9 go there'],
  names: ['', 'list the people in this room'],
  who: ['[GROUP|NAME]', 'show who is in a room, and who is away; also /whois'],
  topic: ['[TEXT]', 'show or set the topic of this room; /topic - removes it'],
  away: ['[REASON]', 'say that you are away; /away again ends that'],
  peers: ['', 'list everybody with their state, groups and address'],
  whisper: ['NAME TEXT', 'write to one person alone; also /msg and /m'],
  reply: ['TEXT', 'whisper to the person who whispered to you last'],
  me: ['TEXT', 'say what you do: /me waves'],
  send: ['[NAME] FILE', 'offer a file or a folder to this room, or to one person'],
  get: ['[FILE] [FOLDER]', 'ask whether to save one offered file, or all, in FOLDER'],
  ignore: ['[NAME]', 'hide what a person says, or show it again'],
  nick: ['NAME', 'change your name'],
  history: ['[N]', 'show the last 20 messages of this room, or N'],
  transcript: ['[FILE]', 'write all that follows to a file; without FILE, stop'],
  clear: ['', 'clear the screen; also Ctrl-L'],
  help: ['', 'show this list'],
  quit: ['', 'leave; also Ctrl-D, and Ctrl-C while nothing is typed'],
} as const satisfies Readonly<Record<string, readonly [string, string]>>

export type CommandName = keyof typeof COMMANDS

const NAMES = Object.keys(COMMANDS) as CommandName[]
/** Fixed abbreviations, for prefixes that are ambiguous and for aliases such as /msg. */
const SHORT: ReadonlyMap<string, CommandName> = new Map([
  ['r', 'reply'],
  ['n', 'next'],
  ['p', 'peers'],
  ['q', 'quit'],
  ['qu', 'quit'],
  ['m', 'whisper'],
  ['w', 'whisper'],
  ['wh', 'whisper'],
  ['msg', 'whisper'],
  ['whois', 'who'],
  ['list', 'rooms'],
  ['close', 'part'],
])
/** These post to the room or write a file, so one letter from a habit of IRC never means them. */
const SPELLED_OUT: readonly CommandName[] = ['me', 'topic', 'send', 'get', 'transcript']
/** The commands whose text is meant for one person. */
export const PRIVATE_COMMANDS: readonly CommandName[] = ['whisper', 'reply', 'query']
const USAGE_WIDTH = 20

/** The answer to /help. */
export const HELP = [
  ...NAMES.map((name) => {
    const [rest, meaning] = COMMANDS[name]
    return `${`/${name} ${rest}`.padEnd(USAGE_WIDTH)} ${meaning}`
  }),
  `${'//TEXT'.padEnd(USAGE_WIDTH)} send a message that begins with a slash`,
  '/topic, /names, /history, /msg and /send take a #room first: /topic #ops TEXT',
  'Commands can be shortened: /j, /w, /q. Tab completes them, names and groups.',
  'Up and Ctrl-R find what you typed before. Alt-Enter begins a new line.',
].join('\n')

/** Finds the commands that a line with a slash can mean. */
export function parseCommand(line: string): {
  readonly keyword: string
  readonly names: readonly CommandName[]
  readonly rest: string
} {
  const [, typed = '', rest = ''] = /^\/(\S*)\s*(.*)$/s.exec(line.trimEnd()) ?? []
  const keyword = typed.toLowerCase()
  const short = SHORT.get(keyword)
  // `/q carol` cannot mean /quit, which takes no argument.
  const fits =
    short !== undefined && (rest === '' || keyword === 'list' || COMMANDS[short][0] !== '')
  const exact = NAMES.find((name) => name === keyword) ?? (fits ? short : undefined)
  if (exact !== undefined) return { keyword, names: [exact], rest }
  const isMeant = (name: CommandName): boolean =>
    name.startsWith(keyword) && keyword.length >= (SPELLED_OUT.includes(name) ? 2 : 1)
  return { keyword, names: NAMES.filter(isMeant), rest }
}

/** Whether a line is one of these commands with leading whitespace. */
export function isIndentedCommand(line: string, among: readonly CommandName[] = NAMES): boolean {
  return (
    /^\s+\//.test(line) && parseCommand(line.trimStart()).names.some((name) => among.includes(name))
  )
}

/** Whether a line begins with /query or a near miss of it, also with stray spaces. */
export function resemblesQuery(line: string): boolean {
  const [, word] = /^\s*\/\s*([^\s/]+)(\s|$)/.exec(line) ?? []
  return word !== undefined && similarNames(word, ['query']).length > 0
}

/** Whether a refused command may have been meant as /query, such as `/qry bob` or `/dm bob`. */
export function mayMeanQuery(line: string, addressees: readonly Addressee[]): boolean {
  const { keyword, rest } = parseCommand(line.trimStart())
  const { peers, text } = findAddressees(rest, addressees)
  const isShortened = /^(q[^/]*|[dp]m)$/.test(keyword) && /^\p{L}/u.test(rest.trim())
  return resemblesQuery(line) || isShortened || (peers.length > 0 && text === '')
}

/**
 * Whether a text has several lines and does not begin like a command or its escape. Pasted code
 * often begins with slashes.
 */
export function isBlockOfText(text: string): boolean {
  return /^\/.*\n\s*\S/s.test(text) && !/^\/\/?[a-z]+\s/i.test(text)
}

/** A peer and its name on the screen. */
export interface Addressee {
  readonly peer: Peer
  /** The name, with digits of the uuid if others have the same. */
  readonly handle: string
}

/**
 * Splits a line into the peers named at its start and the remaining text. Several peers match if
 * they share a name.
 */
export function findAddressees(
  line: string,
  addressees: readonly Addressee[],
): { readonly peers: readonly Peer[]; readonly text: string } {
  const exact = match(line, addressees, ({ peer, handle }) => [peer.uuid, peer.name, handle])
  if (exact.peers.length > 0) return exact
  // Also match the user part and ignore case: `ada` or `Ada` for ada@laptop.
  const short = ({ peer }: Addressee) => peer.name.replace(/@[^@]*$/, '')
  const called = match(line, addressees, (addressee) => [short(addressee)])
  if (called.peers.length > 0) return called
  const { peers, text } = match(line.toLowerCase(), addressees, (addressee) =>
    [addressee.peer.name, addressee.handle, short(addressee)].map((name) => name.toLowerCase()),
  )
  return { peers, text: line.slice(line.length - text.length) }
}

function match(
  line: string,
  addressees: readonly Addressee[],
  callsOf: (addressee: Addressee) => readonly string[],
): { readonly peers: readonly Peer[]; readonly text: string } {
  let peers: Peer[] = []
  let longest = ''
  for (const addressee of addressees) {
    for (const call of new Set(callsOf(addressee))) {
      const called = call !== '' && line.startsWith(call) && /^(\s|$)/.test(line.slice(call.length))
      if (!called || call.length < longest.length) continue
      if (call.length > longest.length) peers = []
      longest = call
      peers.push(addressee.peer)
    }
  }
  return { peers, text: peers.length === 0 ? line : line.slice(longest.length).trimStart() }
}

/** The words that Tab completes. */
export interface Vocabulary {
  readonly addressees: readonly Addressee[]
  readonly ownGroups: readonly string[]
  readonly groups: readonly string[]
}

/** Finds candidates for the text before the cursor. Capital letters do not matter. */
export function completeLine(before: string, vocabulary: Vocabulary): Completion {
  const { addressees, ownGroups, groups } = vocabulary
  if (/^\/\S*$/.test(before)) {
    return among(before, 0, { words: NAMES.map((name) => `/${name}`), suffix: ' ' })
  }

  const command = before.startsWith('//') ? undefined : parseCommand(before)
  const start = /^\S+\s+/.exec(before)?.[0].length ?? 0
  const [name] = command?.names.length === 1 ? command.names : []
  if (name === 'join' || name === 'leave' || name === 'part') {
    const words = name === 'join' ? [...new Set([...ownGroups, ...groups])] : ownGroups
    return among(before, start, { words, suffix: '' })
  }

  if (name === 'whisper' || name === 'query' || name === 'ignore') {
    const handles = addressees.map(({ handle }) => handle)
    const named = among(before, start, { words: handles, suffix: ' ' })
    if (named.candidates.length > 0) return named
    const uuids = addressees.map(({ peer }) => peer.uuid)
    const identified = among(before, start, { words: uuids, suffix: ' ' })
    if (identified.candidates.length > 0) return identified
  }

  const wordStart = /(?<!\S)\S+$/.exec(before)?.index
  if (wordStart === undefined) return { start: before.length, candidates: [], suffix: '' }
  const words = addressees.map(({ handle }) => handle)
  return among(before, wordStart, { words, suffix: wordStart === 0 ? ': ' : ' ' })
}

function among(
  before: string,
  start: number,
  { words, suffix }: { readonly words: readonly string[]; readonly suffix: string },
): Completion {
  const part = before.slice(start).toLowerCase()
  const candidates = words.filter((word) => word.toLowerCase().startsWith(part)).sort(compareTexts)
  return { start, candidates, suffix }
}
