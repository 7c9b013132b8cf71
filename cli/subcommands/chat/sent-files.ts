// /send: the files that a chat offers to a room, or to one person.

import { basename } from 'node:path'
import { formatSize } from '../../../src/base/sizes.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import { publish, type Share } from '../../../src/libraries/files/index.ts'
import { expandWildcards } from '../../shared/wildcards.ts'
import { describeOmissions } from '../files/formatting.ts'
import { offerLine } from './room-offers.ts'
import { pathOf, splitPaths, unquote } from './typed-paths.ts'

/**
 * Limit for open offers, because each one uses a live value, and a node has a limited number of
 * those.
 */
const OFFERS_MAX = 64
/** Limit for the name of an offer. */
const NAME_LENGTH_MAX = 100

interface Sent {
  /** A group, or a person. */
  readonly to: string | Peer
  /** The path of the files. It may contain wildcards. */
  readonly path: string
  /**
   * What the path matched when the user typed it. A file that matches only later was never sent.
   */
  readonly matches: readonly string[]
  /** The name of the offer. A later offer with the same name is a new version. */
  readonly name: string
  /** The version that the user has sent. After /nick, only this one is offered again. */
  id?: Share['id']
  /** Aborts the offer on the current node, even while the files are still being read. */
  ending: AbortController
  /** `saved`: at least one person has saved it. */
  state: 'reading' | 'offered' | 'saved'
}

/** The callbacks that SentFiles needs. */
export interface SentFilesOptions {
  /** Shows a line to the person. */
  notice(line: string): void
  /** Shows why a file has not arrived. */
  refuse(line: string): void
  /** Sends a message to a room. */
  sendLine(group: string, line: string): void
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

  /**
   * Attaches to a started node. After /nick, this publishes the open offers again on the new node.
   */
  enter(lyre: Lyre): void {
    this.#lyre = lyre
    const former = new Set(this.#sent)
    const renew = (sent: Sent): void => {
      if (!former.delete(sent)) return
      void this.#publish(sent, () => this.#options.notice(`you offer ${sanitize(sent.path)} again`))
    }
    for (const sent of this.#sent) {
      if (typeof sent.to === 'string' || lyre.peer(sent.to.uuid) !== undefined) renew(sent)
    }
    lyre.on('enter', ({ peer }) => this.#offeredTo(peer.uuid).forEach(renew))
    // Withdraw only after a goodbye or a restart. After other exit causes, the same node may
    // reconnect.
    lyre.on('exit', ({ peer, cause }) => {
      if (cause === 'goodbye' || cause === 'restart') this.withdrawFrom(peer.uuid)
    })
  }

  toRoom(group: string, typed: string): void {
    for (const path of splitPaths(typed)) {
      this.#add(group, path, (name, bytes) =>
        this.#options.sendLine(group, `/me ${offerLine(name, bytes)}`),
      )
    }
  }

  toPerson(peer: Peer, typed: string): void {
    const { notice, nameOf } = this.#options
    for (const path of splitPaths(typed)) {
      this.#add(peer, path, (name, bytes) =>
        notice(
          `you offer ${name}, ${formatSize(bytes)}, to ${nameOf(peer)} alone; stay until it is saved`,
        ),
      )
    }
  }

  /** Withdraws the offers to a room that the user has left. */
  leave(group: string): void {
    for (const sent of this.#sent) if (sent.to === group) this.#withdraw(sent)
  }

  /** Withdraws the private offers to one person, and reports those that were not saved. */
  withdrawFrom(uuid: string | undefined): void {
    for (const sent of this.#offeredTo(uuid)) this.#withdraw(sent)
  }

  /** Whether files are still being read, or a connected peer has not yet saved a private offer. */
  get isBusy(): boolean {
    return [...this.#sent].some(
      ({ to, state }) =>
        state === 'reading' || (typeof to !== 'string' && this.#lyre.peer(to.uuid) !== undefined),
    )
  }

  /** Withdraws all offers, when the chat ends. */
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
        `${sanitize(typed)} is not sent, because ${OFFERS_MAX} offers are open. /part ends those of a room, and a folder counts as one`,
      )
      return
    }

    const path = pathOf(typed)
    const matches = expandWildcards(path)
    const name = offerNameOf(matches)
    const sent: Sent = { to, path, matches, name, ending: new AbortController(), state: 'reading' }

    const earlier =
      typeof to === 'string'
        ? [...this.#sent].filter((other) => other.to === to)
        : this.#offeredTo(to.uuid)
    const replaced = earlier.filter((other) => other.name === name)
    const rival = replaced.find((other) => other.path !== sent.path && other.state !== 'saved')
    if (rival !== undefined) {
      this.#options.refuse(
        `${sanitize(typed)} is not sent, because ${sanitize(rival.path)} has the same name and is not saved yet: rename one`,
      )
      return
    }

    this.#sent.add(sent)
    void this.#publish(sent, ({ bytes }) => {
      for (const other of replaced) {
        this.#remove(other)
        if (other.path !== sent.path)
          this.#options.notice(`this replaces your offer of ${sanitize(other.path)}`)
      }
      announce(sanitize(name), bytes)
    })
  }

  async #publish(sent: Sent, onOffered: (share: Share) => void): Promise<void> {
    const { refuse } = this.#options
    sent.ending.abort()
    sent.ending = new AbortController()
    const { signal } = sent.ending

    try {
      const share = await publish(this.#lyre, sent.to, sent.matches, {
        name: sent.name,
        once: true,
        signal,
      })
      if (signal.aborted) return share.close()
      signal.addEventListener('abort', () => share.close())

      sent.id ??= share.id
      if (sent.id !== share.id) {
        this.#remove(sent)
        return refuse(`${sanitize(sent.path)} has changed, and is no longer offered`)
      }

      for (const line of describeOmissions(share.omissions)) refuse(line)
      if (sent.state === 'reading') sent.state = 'offered'
      this.#follow(sent, share)
      onOffered(share)
    } catch (error) {
      if (signal.aborted) return
      this.#remove(sent)
      refuse(sanitize(error instanceof Error ? error.message : String(error)))
    }
  }

  /** Watches an offer, and reports each peer that has saved it. */
  #follow(sent: Sent, share: Share): void {
    const lyre = this.#lyre
    const describe = (): string[] =>
      share.fleet.flatMap(({ peer, state, isDiskFull }) => {
        if (isDiskFull) return `the disk of ${peer.name} is full: ${share.name} waits`
        return state === 'done' ? `${peer.name} has ${share.name}` : []
      })

    // Do not report peers that saved the same file before this offer: they may have deleted it
    // since.
    let reported = describe()
    if (reported.length > 0) sent.state = 'saved'

    const check = (): void => {
      if (share.id === undefined) {
        lyre.off('value', check).off('warning', check)
        if (lyre === this.#lyre) this.#withdraw(sent)
        return
      }

      const lines = describe()
      for (const line of lines) if (!reported.includes(line)) this.#options.notice(sanitize(line))
      reported = lines

      const savers = share.fleet.filter(({ state }) => state === 'done')
      if (savers.length > 0) sent.state = 'saved'
      if (savers.some(({ peer }) => isFor(sent, peer.uuid))) this.#remove(sent)
    }

    lyre.on('value', check).on('warning', check)
  }

  #offeredTo(uuid: string | undefined): Sent[] {
    return [...this.#sent].filter((sent) => isFor(sent, uuid))
  }

  #withdraw(sent: Sent): void {
    if (!this.#remove(sent) || sent.state === 'saved') return
    const { refuse, nameOf } = this.#options
    const who = typeof sent.to === 'string' ? 'nobody has' : `${nameOf(sent.to)} has not`
    refuse(`${who} saved ${sanitize(sent.path)}, and it is no longer offered`)
  }

  #remove(sent: Sent): boolean {
    sent.ending.abort()
    return this.#sent.delete(sent)
  }
}

function isFor({ to }: Sent, uuid: string | undefined): boolean {
  return typeof to !== 'string' && to.uuid === uuid
}

/**
 * The name of an offer. If the names of its files are too long together, it says how many files
 * there are.
 */
function offerNameOf(paths: readonly string[]): string {
  const all = paths.map((path) => basename(path)).join(', ')
  if (all.length <= NAME_LENGTH_MAX) return all
  const ending = paths.length === 1 ? '…' : `… (${paths.length} in all)`
  return all.slice(0, NAME_LENGTH_MAX - ending.length).replace(/\p{Surrogate}$/u, '') + ending
}
