// Finds the person whose name was typed, or says why there is none.

import type { Peer } from '../../../src/index.ts'
import { sorted } from '../../shared/order.ts'
import { formatTime } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import { companyOf, describeCompany, type Subject } from './answers.ts'
import { type Addressee, findAddressees } from './commands.ts'

/** Peers with their names on the screen; by default all except visitors. */
export function addresseesOf(
  { lyre, words }: Subject,
  peers: readonly Peer[] = companyOf(lyre),
): Addressee[] {
  return peers.map((peer) => ({ peer, handle: words.nameOf(peer) }))
}

/** People come first, because a visitor such as `lyre send` often has the name of its user. */
export function matchPeople(subject: Subject, line: string): ReturnType<typeof findAddressees> {
  const people = findAddressees(line, addresseesOf(subject))
  if (people.peers.length > 0) return people
  return findAddressees(line, addresseesOf(subject, subject.lyre.peers()))
}

/** The peer whose name a line begins with, and the rest of the line. If there is none or several, this prints a notice. */
export function findPerson(
  subject: Subject,
  line: string,
  usage: string,
): { readonly peer: Peer; readonly text: string } | undefined {
  const { peers, text } = matchPeople(subject, line)
  const [peer, ...others] = peers
  if (peer === undefined) {
    subject.refuse(`${describeAbsence(subject, line, usage)}. ${describeCompany(subject)}`)
    return undefined
  }
  if (others.length === 0) return { peer, text }
  const names = sorted(peers.map((each) => subject.words.nameOf(each))).join(', ')
  subject.refuse(`several people have that name; type one of these: ${names}`)
  return undefined
}

function describeAbsence({ presence, words }: Subject, line: string, usage: string): string {
  const [wanted = ''] = line.split(/\s/)
  const gone = presence.gone(line)
  if (gone === undefined) {
    return wanted === '' ? `type a name, too: ${usage}` : `${clean(wanted)} is not here`
  }
  const time = formatTime({ at: gone.at, now: Date.now() })
  const cause = gone.cause === 'goodbye' ? '' : `: ${words.causeOf(gone.cause)}`
  return `${clean(gone.name)} left at ${time}${cause}`
}
