// Reads a typed line of the chat. A command that the page lacks is never sent as text, because it
// may have been meant for one person.

import type { Peer } from '../client/index.ts'
import { label } from './text-formatting.ts'

/** As in the chat of the terminal. */
const WHISPERS = ['msg', 'm', 'whisper', 'w']

export type Recipient = Pick<Peer, 'uuid' | 'name'>

/** A message without `to` goes to the present room or partner. */
type TypedLine = { readonly text: string; readonly to?: Recipient } | { readonly refusal: string }

export function readLine(line: string, peers: readonly Recipient[]): TypedLine {
  if (line.startsWith('//')) return { text: line.slice(1) }
  const [, keyword, rest = ''] = /^\/(\S*)\s*(.*)$/s.exec(line) ?? []
  if (keyword === undefined || keyword === 'me') return { text: line }
  if (WHISPERS.includes(keyword.toLowerCase())) return readWhisper(rest, peers)
  return { refusal: 'this chat has only the commands /msg NAME TEXT and /me. // sends a slash' }
}

function readWhisper(rest: string, peers: readonly Recipient[]): TypedLine {
  const [to, namesake] = peers.filter(({ name }) => `${rest} `.startsWith(`${name} `))
  const advice = 'Choose the person under Nodes, and press "Write to it"'
  if (to === undefined) return { refusal: `/msg needs the whole name of a node. ${advice}` }
  if (namesake !== undefined) return { refusal: `that name fits several nodes. ${advice}` }

  const text = rest.slice(to.name.length).trim()
  return text === ''
    ? { refusal: `type the message, too: /msg ${label(to.name)} TEXT` }
    : { text, to }
}
