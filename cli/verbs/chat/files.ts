// Files in a chat: /send offers them to a room, and /get saves those that others offer there.

import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { type Lyre, type Peer, UsageError } from '../../../src/index.ts'
import {
  type FetchProgress,
  type Offer,
  publish,
  type Share,
} from '../../../src/libraries/files/index.ts'
import { Recent } from '../../shared/recent.ts'
import { expandWildcards } from '../../shared/wildcards.ts'
import { clean } from '../../terminal/controls.ts'
import { sizeOf } from '../../terminal/progress.ts'
import { describeOmissions } from '../files/words.ts'
import { OFFERS_MAX, offerLine, RoomOffers } from './room-offers.ts'

/** How often a person learns how far a long transfer is. */
const SAY_MS = 10_000

interface SentFiles {
  readonly group: string
  readonly path: string
  share: Share | undefined
}

interface Question {
  readonly group: string
  readonly folder: string
  readonly offers: readonly Offer[]
}

export interface ChatFilesOptions {
  /** Shows a line to the person. */
  notice(line: string): void
  /** Says a line in a room. */
  say(group: string, line: string): void
  /** Whether the person wants to see nothing of a peer. */
  isIgnored?(peer: Peer): boolean
}

/** The files of one chat. */
export class ChatFiles {
  readonly #options: ChatFilesOptions
  #sent: SentFiles[] = []
  #lyre: Lyre
  /** The rooms in which this node looks for offers, and what it has found there. */
  #rooms = new Map<string, RoomOffers>()
  /** The offers that the person has heard of, also under a former name. */
  readonly #announced = new Recent<string, true>(OFFERS_MAX)
  /** What the person was asked, and has not answered. */
  #question: Question | undefined
  /** The places of saved offers. A later version replaces the files there. */
  readonly #saved = new Set<string>()

  constructor(lyre: Lyre, options: ChatFilesOptions) {
    this.#lyre = lyre
    this.#options = options
    this.#showWarnings()
  }

  /** Continues with another node, which has to offer the same files again. */
  enter(lyre: Lyre): void {
    if (lyre === this.#lyre) return
    this.#lyre = lyre
    this.#showWarnings()
    for (const room of this.#rooms.values()) room.close()
    this.#rooms = new Map()
    this.#saved.clear()
    this.#question = undefined
    for (const sent of this.#sent) this.#run(this.#publish(sent))
  }

  /** The person is in a room, and learns which files are on offer there. */
  join(group: string): void {
    try {
      this.#roomOf(group)
    } catch (error) {
      // A room with a very long name has no files, and /get says so.
      if (!(error instanceof UsageError)) throw error
    }
  }

  /** The person leaves a room. */
  leave(group: string): void {
    this.#rooms.get(group)?.close()
    this.#rooms.delete(group)
    for (const sent of this.#sent) if (sent.group === group) sent.share?.close()
    this.#sent = this.#sent.filter((sent) => sent.group !== group)
  }

  /** Offers a file or a folder to a room. */
  send(group: string, typed: string): void {
    const path = unquote(typed)
    if (path === '') {
      this.#options.notice('type the name of a file, too: /send FILE')
      return
    }
    const sent: SentFiles = { group, path: pathOf(path), share: undefined }
    const say = async () => {
      const share = await this.#publish(sent)
      this.#sent.push(sent)
      const name = clean(path.split(/[/\\]/).findLast((part) => part !== '') ?? path)
      this.#options.say(group, `/me ${offerLine(name, share.bytes)}`)
    }
    this.#run(say())
  }

  /**
   * Asks whether to save what is offered in a room. If the question stands there already, this is the answer.
   * @param typed the name of an offer, or a folder.
   */
  get(group: string, typed: string): void {
    const isAnswer = this.#question?.group === group && typed === ''
    if (!isAnswer || !this.answer('yes')) this.#run(this.#ask(group, unquote(typed)))
  }

  /** @returns whether a line answers the question that stands there. */
  answer(line: string): boolean {
    const [, yes, no] = /^\s*(?:(y|yes)|(n|no))\s*$/i.exec(line) ?? []
    const question = this.#question
    if (question === undefined || (yes ?? no) === undefined) return false
    this.#question = undefined
    if (yes === undefined) this.#options.notice('nothing is saved')
    else for (const offer of question.offers) this.#run(this.#save(offer, question.folder))
    return true
  }

  /** They are notices, also in JSON, so the conversation leaves out their events. */
  #showWarnings(): void {
    this.#lyre.on('warning', ({ code, text }) => {
      if (code === 'offer-failed') this.#options.notice(clean(text))
    })
  }

  async #publish(sent: SentFiles): Promise<Share> {
    const lyre = this.#lyre
    const share = await publish(lyre, sent.group, expandWildcards(sent.path))
    sent.share = share
    const { notice } = this.#options
    for (const line of describeOmissions(share.omissions)) notice(line)
    let said: string[] = []
    const look = (): void => {
      if (share.id === undefined) lyre.off('value', look)
      const lines = share.fleet.flatMap(({ peer, state, isDiskFull }) => {
        if (isDiskFull) return `the disk of ${peer.name} is full: ${share.name} waits`
        return state === 'done' ? `${peer.name} has ${share.name}` : []
      })
      for (const line of lines) if (!said.includes(line)) notice(clean(line))
      said = lines
    }
    lyre.on('value', look)
    return share
  }

  async #ask(group: string, typed: string): Promise<void> {
    const { notice } = this.#options
    const all = await this.#look(group)
    const named = all.filter(({ name }) => name === typed)
    const found = named.length > 0 ? named : all
    const folder = pathOf(named.length > 0 ? '' : typed)
    if (found.length === 0) {
      notice(`nobody offers new files in ${clean(group)}; /send FILE offers one`)
      return
    }
    for (const offer of found) {
      const { name, from, files, bytes } = offer
      const isSaved = this.#saved.has(placeOf(offer, folder))
      const caution = isSaved ? '; it replaces the one that you saved' : ''
      const count = files === 1 ? '' : `${files} files, `
      notice(`${clean(name)}: ${count}${sizeOf(bytes)}, from ${clean(from)}${caution}`)
    }
    this.#question = { group, folder, offers: found }
    notice(`save this in ${clean(folder)}? y or n; /get FOLDER chooses another folder`)
  }

  /** The offers in a room that can still be fetched. */
  async #look(group: string): Promise<Offer[]> {
    const room = this.#roomOf(group)
    await room.ready
    return room.list()
  }

  #roomOf(group: string): RoomOffers {
    const room =
      this.#rooms.get(group) ??
      new RoomOffers(this.#lyre, group, { ...this.#options, announced: this.#announced })
    this.#rooms.set(group, room)
    return room
  }

  async #save(offer: Offer, folder: string): Promise<void> {
    const { notice } = this.#options
    const name = clean(offer.name)
    let progress: FetchProgress | undefined
    let saidBytes = 0
    const tell = () => {
      const { bytes = 0, total = offer.bytes, isDiskFull = false } = progress ?? {}
      if (isDiskFull) notice(`the disk is full: make room, and ${name} goes on`)
      else if (bytes === saidBytes) notice(`waiting for somebody who sends ${name}`)
      else notice(`${name}: ${sizeOf(bytes)} of ${sizeOf(total)}`)
      saidBytes = bytes
      cancel = this.#lyre.clock.schedule(SAY_MS, tell)
    }
    let cancel = this.#lyre.clock.schedule(SAY_MS, tell)
    try {
      await offer.fetch({
        to: folder,
        onProgress: (next) => {
          progress = next
        },
      })
    } finally {
      cancel()
    }
    this.#rooms.get(offer.group)?.delete(offer)
    this.#saved.add(placeOf(offer, folder))
    notice(`${name} is in ${clean(folder)}`)
  }

  #run(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      const message = error instanceof Error ? error.message : String(error)
      // A chat has no such flag.
      this.#options.notice(clean(message.replace(/, or set overwrite.*/, ': /get FOLDER')))
    })
  }
}

function placeOf({ group, from, name }: Offer, folder: string): string {
  return JSON.stringify([group, from, name, folder])
}

/** Terminals put quotes or backslashes into the name of a file that is dragged there. */
function unquote(typed: string): string {
  const quoted = /^(['"])(.*)\1$/.exec(typed.trim())?.[2]
  return quoted ?? (process.platform === 'win32' ? typed : typed.replace(/\\(.)/g, '$1'))
}

/** A person who types `~` means their home, as in a shell. */
function pathOf(typed: string): string {
  return resolve(typed.replace(/^~(?=$|[/\\])/, homedir()))
}
