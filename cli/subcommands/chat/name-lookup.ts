// Resolves a typed name to a peer, or prints why that failed.

import { sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { Peer } from '../../../src/index.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import { type ChatContext, describePeopleHere, peopleIn } from './command-output.ts'
import { type Addressee, findAddressees } from './commands.ts'

/** Peers with their names on the screen; by default all except visitors. */
export function addresseesOf(
  { lyre, formatter }: ChatContext,
  peers: readonly Peer[] = peopleIn(lyre),
): Addressee[] {
  return peers.map((peer) => ({ peer, handle: formatter.nameOf(peer) }))
}

/**
 * Matches people before visitors, because a visitor such as `lyre send` often has the name of its
 * user.
 */
export function matchPeople(context: ChatContext, line: string): ReturnType<typeof findAddressees> {
  const people = findAddressees(line, addresseesOf(context))
  if (people.peers.length > 0) return people
  return findAddressees(line, addresseesOf(context, context.lyre.peers()))
}

/**
 * Splits a line into the peer named at its start and the remaining text. Prints an error unless
 * exactly one peer matches.
 */
export function findPerson(
  context: ChatContext,
  line: string,
  usage: string,
): { readonly peer: Peer; readonly text: string } | undefined {
  const { peers, text } = matchPeople(context, line)
  const [peer, ...others] = peers
  if (peer === undefined) {
    context.refuse(`${describeAbsence(context, line, usage)}. ${describePeopleHere(context)}`)
    return undefined
  }
  if (others.length === 0) return { peer, text }
  const names = sorted(peers.map((each) => context.formatter.nameOf(each))).join(', ')
  context.refuse(`several people have that name; type one of these: ${names}`)
  return undefined
}

function describeAbsence(
  { absentPeers, formatter }: ChatContext,
  line: string,
  usage: string,
): string {
  const [wanted = ''] = line.split(/\s/)
  const gone = absentPeers.gone(line)
  if (gone === undefined) {
    return wanted === '' ? `type a name, too: ${usage}` : `${sanitize(wanted)} is not here`
  }
  const time = formatTime({ at: gone.at, now: Date.now() })
  const cause = gone.cause === 'goodbye' ? '' : `: ${formatter.causeOf(gone.cause)}`
  return `${sanitize(gone.name)} left at ${time}${cause}`
}
