// The fetches of one `lyre fetch`, and what a person sees of them.

import {
  type FetchProgress,
  type Offer,
  OfferEndedError,
} from '../../../src/services/files/index.ts'
import type { NodeSettings } from '../../shared/flags.ts'
import type { Visit } from '../../shared/visit.ts'
import { counted } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import { Progress, sizeOf } from '../../terminal/progress.ts'

/** The flags of `lyre fetch`. */
export interface FetchSettings extends NodeSettings {
  /** The folder for the files. */
  readonly to?: string
  readonly list?: true
  /** The name of a publisher. */
  readonly from?: string
  /** Go on until a signal arrives. */
  readonly watch?: true
  readonly overwrite?: true
  /** How long to look for offers: milliseconds, by default 10,000. */
  readonly wait?: number
  /** The most bytes that an offer may take. */
  readonly max?: number
}

/** How often the bar is drawn, and how often a program learns of the progress. */
const TICK_MS = 1_000
/** After this time without a piece, the user learns why nothing happens. */
const WAITING_MS = 10_000
/** So many fetches wait for a holder to return. Peers can invent offers without end. */
const ORPHANS_MAX = 64

interface RunningFetch {
  readonly offer: Offer
  readonly giveUp: AbortController
  readonly name: string
  progress: FetchProgress
  /** When the last piece came. */
  movedAt: number
  /** What the user was told about this pause. */
  said: 'full' | 'waiting' | undefined
}

/** All fetches of one command. */
export class Fetches {
  readonly #visit: Visit
  readonly #settings: FetchSettings
  readonly #to: string
  readonly #progress: Progress
  readonly #running = new Set<RunningFetch>()
  readonly #pending = new Set<Promise<void>>()
  #hasFailed = false
  #cancelTick = () => {}
  #wasChecking = true

  constructor(visit: Visit, settings: FetchSettings, to: string) {
    this.#visit = visit
    this.#settings = settings
    this.#to = to
    this.#progress = new Progress(visit.network)
    // AbortSignal.any() would leave something in the signal for each fetch.
    visit.signal.addEventListener('abort', () => {
      for (const { giveUp } of this.#running) giveUp.abort(visit.signal.reason)
    })
  }

  add(offer: Offer): void {
    const orphans = [...this.#running].filter((running) => running.offer.peers.length === 0)
    for (const { name, giveUp } of orphans.slice(0, -ORPHANS_MAX)) {
      giveUp.abort(new Error(`no peer has ${name} any more`))
    }
    const pending = this.#fetch(offer).then((isComplete) => {
      this.#pending.delete(pending)
      this.#hasFailed ||= !isComplete
    })
    this.#pending.add(pending)
  }

  /** @returns whether all of them succeeded. */
  async done(): Promise<boolean> {
    for (const pending of this.#pending) await pending
    return !this.#hasFailed
  }

  async #fetch(offer: Offer): Promise<boolean> {
    const { say, tell, complain, signal, network } = this.#visit
    const { overwrite, max } = this.#settings
    const { id, name, bytes } = offer
    const state = { holders: 0, isDiskFull: false, isChecking: true }
    const progress = { bytes: 0, total: bytes, ...state }
    const giveUp = new AbortController()
    const running: RunningFetch = {
      offer,
      giveUp,
      name,
      progress,
      movedAt: network.now,
      said: undefined,
    }
    this.#running.add(running)
    if (signal.aborted) giveUp.abort(signal.reason)
    if (this.#running.size === 1) this.#tick()
    try {
      const fetched = await offer.fetch({
        to: this.#to,
        signal: giveUp.signal,
        overwrite,
        bytesMax: max,
        onProgress: (next) => {
          if (next.bytes !== running.progress.bytes) running.movedAt = network.now
          const isNews = next.isDiskFull !== running.progress.isDiskFull
          running.progress = next
          if (isNews) this.#explain(running)
          this.#draw()
        },
      })
      this.#progress.clear()
      const total = fetched.reduce((sum, file) => sum + file.bytes, 0)
      const what = fetched.length === 1 ? '' : `, ${counted(fetched.length, 'file')}`
      say(`${clean(name)}${what}, ${sizeOf(total)}, is in ${this.#to}`)
      tell({ event: 'fetched', time: Date.now(), id, name, files: fetched.length, bytes: total })
      return true
    } catch (error) {
      this.#progress.clear()
      if (error instanceof OfferEndedError) {
        say(`${clean(name)} has changed: fetching the new version`)
        return true
      }
      const { bytes: here, total } = running.progress
      const percent = Math.floor((100 * here) / Math.max(1, total))
      if (!signal.aborted)
        complain(clean(error instanceof Error ? error.message : String(error)), [])
      else if (here > 0) {
        say(`${percent} % of ${clean(name)} is here: the same command goes on from there`)
      }
      return false
    } finally {
      this.#running.delete(running)
      if (this.#running.size === 0) this.#cancelTick()
    }
  }

  #tick(): void {
    const { network, tell } = this.#visit
    this.#cancelTick = network.schedule(TICK_MS, () => {
      for (const running of this.#running) this.#explain(running)
      this.#draw()
      tell({ event: 'progress', time: Date.now(), ...this.#sum() })
      this.#tick()
    })
  }

  /** Says once why nothing happens. */
  #explain(running: RunningFetch): void {
    const { network, say, tell } = this.#visit
    const { bytes, total, holders, isDiskFull, isChecking } = running.progress
    const isWaiting = (!isChecking || holders === 0) && network.now - running.movedAt >= WAITING_MS
    const state = isDiskFull ? 'full' : isWaiting ? 'waiting' : undefined
    if (state === running.said) return
    running.said = state
    if (state === undefined) return
    this.#progress.clear()
    const name = clean(running.name)
    if (state === 'full')
      say(`the disk is full: make room for ${sizeOf(total - bytes)}, and it goes on`)
    else say(`waiting for a peer that sends the rest of ${name}`)
    tell({ event: state, time: Date.now(), name: running.name, bytes, total })
  }

  #sum() {
    let [bytes, total, holders, isChecking] = [0, 0, 0, false]
    for (const { progress } of this.#running) {
      bytes += progress.bytes
      total += progress.total
      holders = Math.max(holders, progress.holders)
      isChecking ||= progress.isChecking
    }
    return { bytes, total, holders, isChecking }
  }

  #draw(): void {
    const { bytes, total, holders, isChecking } = this.#sum()
    // Reading is faster than fetching.
    if (isChecking !== this.#wasChecking) this.#progress.restart()
    this.#wasChecking = isChecking
    const fact = isChecking ? 'looking at what is here' : `from ${counted(holders, 'peer')}`
    this.#progress.draw({ bytes, total }, [fact])
  }
}
