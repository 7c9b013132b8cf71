// /send: the files that a chat offers to a room, or to one person.

import { basename } from 'node:path'
import type { Lyre, Peer } from '../../../src/index.ts'
import { publish, type Share } from '../../../src/libraries/files/index.ts'
import { expandWildcards } from '../../shared/wildcards.ts'
import { clean } from '../../terminal/controls.ts'
import { sizeOf } from '../../terminal/progress-bar.ts'
import { describeOmissions } from '../files/words.ts'
import { pathOf, unquote } from './paths.ts'
import { offerLine } from './room-offers.ts'

/** Each offer takes one of the node's live values, which have a limit. */
const OFFERS_MAX = 64
/** Of the name of an offer. */
const NAME_LENGTH_MAX = 100

interface Sent {
  /** A group, or a person. */
  readonly to: string | Peer
  /** As it was typed, perhaps with wildcards. */
  readonly path: string
  /** Of the offer. A later offer with this name is a new version. */
  readonly name: string
  /** Ends the offer of the present node, also while it still reads the files. */
  ending: AbortController
  /** `saved` means by at least one person. */
  state: 'reading' | 'offered' | 'saved'
}

/** What sending needs of the chat. */
export interface SentFilesOptions {
  /** Shows a line to the person. */
  notice(line: string): void
  /** Shows why a file has not arrived. */
  refuse(line: string): void
  /** Says a line in a room. */
  say(group: string, line: string): void
  /** The name of a peer on the screen. */
  nameOf(peer: Peer): string
}

/** The offers of one chat. An offer to a person ends when that person has saved it. */
export class SentFiles {
  readonly #options: SentFilesOptions
  readonly #sent = new Set<Sent>()
  #lyre: Lyre

  constructor(lyre: Lyre, options: SentFilesOptions) {
    this.#lyre = lyre
    this.#options = options
  }

  /** Continues with a node that has started. After /nick it has to offer the same files again. */
  enter(lyre: Lyre): void {
    this.#lyre = lyre
    const former = new Set(this.#sent)
    const renew = (sent: Sent): void => {
      if (!former.delete(sent)) return
      void this.#publish(sent, () =>
        this.#options.notice(`you offer ${clean(sent.path)} again, as it is now`),
      )
    }
    for (const sent of this.#sent) {
      if (typeof sent.to === 'string' || lyre.peer(sent.to.uuid) !== undefined) renew(sent)
    }
    lyre.on('enter', ({ peer }) => this.#offeredTo(peer.uuid).forEach(renew))
    // After other causes the same node may return.
    lyre.on('exit', ({ peer, cause }) => {
      if (cause === 'goodbye' || cause === 'restart') this.withdrawFrom(peer.uuid)
    })
  }

  toRoom(group: string, typed: string): void {
    this.#add(group, typed, (name, bytes) =>
      this.#options.say(group, `/me ${offerLine(name, bytes)}`),
    )
  }

  toPerson(peer: Peer, typed: string): void {
    const { notice, nameOf } = this.#options
    this.#add(peer, typed, (name, bytes) =>
      notice(
        `you offer ${name}, ${sizeOf(bytes)}, to ${nameOf(peer)} alone; stay until it is saved`,
      ),
    )
  }

  /** The person leaves a room. */
  leave(group: string): void {
    for (const sent of this.#sent) if (sent.to === group) this.#withdraw(sent)
  }

  /** Takes back what one person has not saved, and says so. */
  withdrawFrom(uuid: string | undefined): void {
    for (const sent of this.#offeredTo(uuid)) this.#withdraw(sent)
  }

  /** Whether files are being read, or a person who is here has yet to save some. */
  get isBusy(): boolean {
    return [...this.#sent].some(
      ({ to, state }) =>
        state === 'reading' || (typeof to !== 'string' && this.#lyre.peer(to.uuid) !== undefined),
    )
  }

  /** The chat ends. */
  end(): void {
    for (const sent of this.#sent) this.#withdraw(sent)
  }

  #add(to: Sent['to'], typed: string, announce: (name: string, bytes: number) => void): void {
    if (unquote(typed) === '') {
      this.#options.refuse('type the name of a file, too: /send [NAME] FILE')
      return
    }
    if (this.#sent.size >= OFFERS_MAX) {
      this.#options.refuse(
        `${clean(typed)} is not sent, because ${OFFERS_MAX} offers are open. /part ends those of a room, and a folder counts as one`,
      )
      return
    }
    const path = pathOf(typed)
    const name = expandWildcards(path)
      .map((one) => basename(one))
      .join(', ')
      .slice(0, NAME_LENGTH_MAX)
      .replace(/\p{Surrogate}$/u, '')
    const sent: Sent = { to, path, name, ending: new AbortController(), state: 'reading' }
    const earlier =
      typeof to === 'string'
        ? [...this.#sent].filter((other) => other.to === to)
        : this.#offeredTo(to.uuid)
    const replaced = earlier.filter((other) => other.name === name)
    const rival = replaced.find((other) => other.path !== sent.path && other.state !== 'saved')
    if (rival !== undefined) {
      this.#options.refuse(
        `${clean(typed)} is not sent, because ${clean(rival.path)} has the same name and is not saved yet: rename one`,
      )
      return
    }
    this.#sent.add(sent)
    void this.#publish(sent, ({ bytes }) => {
      for (const other of replaced) {
        this.#remove(other)
        if (other.path !== sent.path)
          this.#options.notice(`this replaces your offer of ${clean(other.path)}`)
      }
      announce(clean(name), bytes)
    })
  }

  async #publish(sent: Sent, onOffered: (share: Share) => void): Promise<void> {
    const { refuse } = this.#options
    sent.ending.abort()
    sent.ending = new AbortController()
    const { signal } = sent.ending
    try {
      const share = await publish(this.#lyre, sent.to, expandWildcards(sent.path), {
        name: sent.name,
        once: true,
        signal,
      })
      if (signal.aborted) return share.close()
      signal.addEventListener('abort', () => share.close())
      for (const line of describeOmissions(share.omissions)) refuse(line)
      if (sent.state === 'reading') sent.state = 'offered'
      this.#follow(sent, share)
      onOffered(share)
    } catch (error) {
      if (signal.aborted) return
      this.#remove(sent)
      refuse(clean(error instanceof Error ? error.message : String(error)))
    }
  }

  /** Tells the person who has saved an offer. */
  #follow(sent: Sent, share: Share): void {
    const lyre = this.#lyre
    const describe = (): string[] =>
      share.fleet.flatMap(({ peer, state, isDiskFull }) => {
        if (isDiskFull) return `the disk of ${peer.name} is full: ${share.name} waits`
        return state === 'done' ? `${peer.name} has ${share.name}` : []
      })
    // A person who saved the same file earlier may have deleted it since.
    let said = describe()
    if (said.length > 0) sent.state = 'saved'
    const look = (): void => {
      if (share.id === undefined) {
        lyre.off('value', look).off('warning', look)
        if (lyre === this.#lyre) this.#withdraw(sent)
        return
      }
      const lines = describe()
      for (const line of lines) if (!said.includes(line)) this.#options.notice(clean(line))
      said = lines
      const savers = share.fleet.filter(({ state }) => state === 'done')
      if (savers.length > 0) sent.state = 'saved'
      if (savers.some(({ peer }) => isFor(sent, peer.uuid))) this.#remove(sent)
    }
    lyre.on('value', look).on('warning', look)
  }

  #offeredTo(uuid: string | undefined): Sent[] {
    return [...this.#sent].filter((sent) => isFor(sent, uuid))
  }

  #withdraw(sent: Sent): void {
    if (!this.#remove(sent) || sent.state === 'saved') return
    const { refuse, nameOf } = this.#options
    const who = typeof sent.to === 'string' ? 'nobody has' : `${nameOf(sent.to)} has not`
    refuse(`${who} saved ${clean(sent.path)}, and it is no longer offered`)
  }

  #remove(sent: Sent): boolean {
    sent.ending.abort()
    return this.#sent.delete(sent)
  }
}

function isFor({ to }: Sent, uuid: string | undefined): boolean {
  return typeof to !== 'string' && to.uuid === uuid
}
