// /get: asks the user to confirm the files that others offer, and saves them.

import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import { formatSize } from '../../../src/base/sizes.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { type Lyre, type Peer, UsageError } from '../../../src/index.ts'
import { type FetchProgress, listOffers, type Offer } from '../../../src/libraries/files/index.ts'
import { describeOmissions, listOf } from '../files/formatting.ts'
import { OFFERS_MAX, RoomOffers, type RoomOffersOptions } from './room-offers.ts'
import { isFileName, isPath, pathOf, splitName } from './typed-paths.ts'

/** The interval between progress reports during a long transfer. */
const PROGRESS_MS = 10_000

/** An offer, and where it was found. */
interface Found {
  readonly offer: Offer
  /** Undefined for a private offer. */
  readonly group: string | undefined
}

interface Question {
  readonly folder: string
  readonly found: readonly Found[]
}

/** The callbacks that ReceivedFiles needs. */
export interface ReceivedFilesOptions extends Omit<RoomOffersOptions, 'announced'> {
  /** Whether a person types the lines, and so sees if there is a question. */
  readonly interactive: boolean
  /** Shows why a file was not saved. */
  refuse(line: string): void
}

/** The files that are offered to one chat. */
export class ReceivedFiles {
  readonly #options: ReceivedFilesOptions & RoomOffersOptions
  #lyre: Lyre
  /** The offers by group. The key `undefined` holds the private offers. */
  readonly #rooms = new Map<string | undefined, RoomOffers>()
  /** The confirmation prompt that is waiting for an answer. */
  #question: Question | undefined
  /**
   * The name and target folder of each saved offer. Saving a later version to the same folder
   * replaces the files.
   */
  readonly #saved = new Set<string>()
  /**
   * The versions that were saved from rooms. A plain /get skips them; `/get FILE` saves them again.
   */
  readonly #done = new Set<string>()
  #runningCount = 0

  constructor(lyre: Lyre, options: ReceivedFilesOptions) {
    this.#lyre = lyre
    this.#options = { ...options, announced: new BoundedCache(OFFERS_MAX) }
  }

  /** Whether files are being saved. */
  get isBusy(): boolean {
    return this.#runningCount > 0
  }

  /** Attaches to a started node, and forgets the offers seen by the previous node. */
  enter(lyre: Lyre): void {
    this.#lyre = lyre
    for (const group of this.#rooms.keys()) this.leave(group)
    this.#saved.clear()
    this.join(undefined)
  }

  /** Starts watching the offers of a room that the user has joined. */
  join(group: string | undefined): void {
    try {
      this.#roomOf(group)
    } catch (error) {
      // A room with a very long name cannot have files. /get reports that later.
      if (!(error instanceof UsageError)) throw error
    }
  }

  /** Stops watching the offers of a room that the user has left. */
  leave(group: string | undefined): void {
    this.#rooms.get(group)?.close()
    this.#rooms.delete(group)
    this.dismiss()
  }

  /**
   * Asks whether to save files. A second /get without arguments confirms the pending prompt.
   * @param from a peer selects that peer's private offers. A group selects the group's offers and
   *   all private ones.
   * @param typed the name of an offer, a folder, or both.
   */
  async get(from: Peer | string | undefined, typed: string): Promise<void> {
    if (typed === '' && this.#question?.found.length) this.answer('yes')
    else await this.#run(this.#ask(from, typed))
  }

  /** @returns whether the line was an answer to the pending prompt. */
  answer(line: string): boolean {
    const [, yes, no] = /^\s*(?:(y|yes)|(n|no))\s*$/i.exec(line) ?? []
    const question = this.#question
    if (question === undefined || (yes ?? no) === undefined) return false
    this.#question = undefined
    if (yes === undefined) this.#options.notice('nothing is saved')
    else if (question.found.length === 0) this.#options.refuse('there is nothing to save')
    else for (const found of question.found) void this.#run(this.#save(found, question.folder))
    return true
  }

  /** Cancels the prompt, because a "yes" after another line or in another room is a message. */
  dismiss(): void {
    if (this.#question?.found.length) this.#options.notice('nothing is saved; /get asks again')
    this.#question = undefined
  }

  async #ask(from: Peer | string | undefined, typed: string): Promise<void> {
    const { notice, nameOf } = this.#options
    // Open an empty prompt first: a script sends its "yes" even if no offer is found, and that line
    // must not go to the room.
    this.#question = this.#options.interactive ? undefined : { folder: '', found: [] }

    const all = await this.#findOffers(from)
    const names = all.map(({ offer }) => offer.name)
    const wanted = splitName(typed, names)
    if (wanted.name === undefined && isFileName(typed)) {
      throw new UsageError(
        `no offer is called ${sanitize(typed)}. /get lists them; for a new folder, add a slash`,
      )
    }

    const found = all.filter(({ offer }) =>
      wanted.name === undefined ? !this.#done.has(versionOf(offer)) : offer.name === wanted.name,
    )
    if (found.length === 0) {
      const where = typeof from === 'string' ? `in ${sanitize(from)}` : 'to you'
      const who = typeof from === 'object' ? `${nameOf(from)} offers no` : 'nobody offers'
      const hint =
        all.length === 0
          ? '/send FILE offers one'
          : `/get FILE saves one of these again: ${listOf(names)}`
      notice(`${who} new files ${where}; ${hint}`)
      return
    }

    const folder = pathOf(wanted.folder)
    for (const one of found) notice(this.#describe(one, folder))
    this.#question = { folder, found }

    // Tell the user if the folder is new, because a misspelt file name is interpreted as a folder.
    const isNew = !isPath(wanted.folder)
    const other = wanted.name === undefined ? '/get FOLDER' : `/get ${sanitize(wanted.name)} FOLDER`
    notice(
      `save this in ${isNew ? 'the new folder ' : ''}${sanitize(folder)}? y or n; ${other} chooses another folder`,
    )
  }

  #describe({ offer, group }: Found, folder: string): string {
    const count = offer.files === 1 ? '' : `${offer.files} files, `
    const from = `${this.#roomOf(group).senderOf(offer)}${group === undefined ? ', to you alone' : ''}`
    const caution = this.#saved.has(placeOf(offer, folder))
      ? '; it replaces the one that you saved, if the same chat sent both'
      : ''
    return `${sanitize(offer.name)}: ${count}${formatSize(offer.bytes)}, from ${from}${caution}`
  }

  /** The offers that can still be fetched. */
  async #findOffers(from: Peer | string | undefined): Promise<Found[]> {
    const found: Found[] = []
    const groups = typeof from === 'string' ? [from, undefined] : [undefined]
    const rooms = groups.map((group) => ({ group, room: this.#roomOf(group) }))
    // Waiting in one room is enough, because the search finds the offers of all rooms.
    await rooms[0]?.room.complete()
    for (const { group, room } of rooms) {
      for (const offer of room.list()) found.push({ offer, group })
    }
    return found.filter(
      ({ offer }) => typeof from !== 'object' || offer.peers[0]?.uuid === from.uuid,
    )
  }

  #roomOf(group: string | undefined): RoomOffers {
    const room = this.#rooms.get(group) ?? new RoomOffers(this.#lyre, group, this.#options)
    this.#rooms.set(group, room)
    return room
  }

  async #save({ offer, group }: Found, folder: string): Promise<void> {
    const { notice } = this.#options
    const lyre = this.#lyre
    const name = sanitize(offer.name)

    let progress: FetchProgress | undefined
    let reportedBytes = 0
    const reportProgress = (): void => {
      const { bytes = 0, total = offer.bytes, isDiskFull = false } = progress ?? {}
      if (isDiskFull) notice(`the disk is full: make room, and ${name} goes on`)
      else if (bytes === reportedBytes) notice(`waiting for somebody who sends ${name}`)
      else notice(`${name}: ${formatSize(bytes)} of ${formatSize(total)}`)
      reportedBytes = bytes
      cancel = lyre.clock.schedule(PROGRESS_MS, reportProgress)
    }
    let cancel = lyre.clock.schedule(PROGRESS_MS, reportProgress)

    const ending = new AbortController()
    const checkSenders = (): void => {
      if (canFinish(lyre, offer, progress?.bytes)) return
      // A node that stops loses all peers, although their offers go on.
      const why =
        lyre.state === 'started' ? ', because its offer has ended' : ' yet; /get resumes it'
      ending.abort(new UsageError(`${name} is not saved${why}`))
    }
    lyre.on('value', checkSenders).on('problem', checkSenders)
    checkSenders()

    try {
      await offer.fetch({
        to: folder,
        memory: true,
        signal: ending.signal,
        onProgress: (next) => {
          progress = next
        },
      })
    } finally {
      cancel()
      lyre.off('value', checkSenders).off('problem', checkSenders)
    }

    if (group === undefined) offer.close()
    else this.#markDone(offer)
    for (const line of describeOmissions(offer.leftOut)) this.#options.refuse(line)
    this.#saved.add(placeOf(offer, folder))
    notice(`${name} is in ${sanitize(folder)}`)
  }

  /**
   * Also forgets the versions that others have replaced, so that a file is new when its sender goes
   * back to one of them.
   */
  #markDone(offer: Offer): void {
    const latest = new Set(listOffers(this.#lyre).map(versionOf))
    for (const version of this.#done) if (!latest.has(version)) this.#done.delete(version)
    this.#done.add(versionOf(offer))
  }

  async #run(work: Promise<unknown>): Promise<void> {
    this.#runningCount++
    try {
      await work
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      // Replace the library's advice about options, which a chat does not have.
      this.#options.refuse(
        sanitize(message.replace(/(, or set overwrite|: choose one of them).*/, ': /get FOLDER')),
      )
    } finally {
      this.#runningCount--
    }
  }
}

/**
 * Whether a download can still finish. If no one has the whole offer, the receivers may have all
 * pieces between them. Their parts may also be the same ones, and then they would wait for each
 * other for ever.
 */
function canFinish(lyre: Lyre, offer: Offer, ownBytes: number | undefined): boolean {
  const { name, bytes, peers, fleet } = offer
  const shares = peers.map(
    ({ uuid }) => fleet.find(({ peer }) => peer.uuid === uuid)?.progress ?? 1,
  )
  if (ownBytes === bytes || shares.includes(1)) return true
  const isStuck = lyre
    .problems()
    .some(({ code, subject }) => code === 'fetch-stuck' && subject === name)
  return !isStuck && shares.reduce((sum, share) => sum + share, (ownBytes ?? 0) / bytes) >= 1
}

/** It leaves out the sender, whose name changes with /nick. */
function versionOf({ group, id }: Offer): string {
  return JSON.stringify([group, id])
}

function placeOf({ name }: Offer, folder: string): string {
  return JSON.stringify([name, folder])
}
