// Runs the fetches of one `lyre fetch`, and prints their progress.

import { formatSize } from '../../../src/base/sizes.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import {
  type FetchProgress,
  IncompleteFetchError,
  type Offer,
  OfferEndedError,
} from '../../../src/libraries/files/index.ts'
import type { NodeSettings, WaitSettings } from '../../shared/flags.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { ProgressBar } from '../../terminal/transfer-progress.ts'

/** The flags of `lyre fetch`. */
export interface FetchSettings extends NodeSettings, WaitSettings {
  /** The folder for the files. */
  readonly to?: string
  readonly list?: true
  /** Name or uuid of a publisher. */
  readonly peer?: string
  /** --from, an alias of --peer. */
  readonly from?: string
  /** Keep fetching until a signal arrives. */
  readonly watch?: true
  readonly overwrite?: true
  readonly delete?: true
  /** Install each version completely or not at all. */
  readonly atomic?: true
  /** The shell command that tests a new version. */
  readonly then?: string
  /** The command that says whether the version still works. */
  readonly check?: string
  /** The command that says, also between updates, whether the application runs. */
  readonly monitor?: string
  /** How long the `check` command has to keep succeeding, in milliseconds. */
  readonly probation?: number
  /** How long each command may take, in milliseconds. */
  readonly trial?: number
  /** Ask `lyre deploy` to also send the application's packages. */
  readonly packages?: true
  /** The folder in which `lyre install` keeps the settings of the application. */
  readonly installation?: string
  /** The most bytes that an offer may take. */
  readonly max?: number
}

/** The interval of progress bar updates and of JSON progress events. */
const TICK_MS = 1_000
/** If no data arrives for this long, the command prints why the fetch is stalled. */
const WAITING_MS = 10_000
/** How many entries the text output lists. JSON output has all. */
const ENTRIES_MAX = 100

interface RunningFetch {
  readonly name: string
  progress: FetchProgress
  /** When the last piece came. */
  movedAt: number
  /** The last printed reason for the current stall. */
  reported: 'full' | 'waiting' | undefined
  /**
   * Whether the atomic update of this offer is waiting for disk space, before or after the
   * transfer.
   */
  needsSpace?: boolean
}

/** All fetches of one command. */
export class Fetches {
  readonly #visit: Visit
  readonly #settings: FetchSettings
  readonly #to: string
  readonly #progress: ProgressBar
  readonly #partial = new Set<string>()
  readonly #running = new Map<Offer, RunningFetch>()
  readonly #pending = new Set<Promise<void>>()
  #hasFailed = false
  #cancelTick = () => {}
  #wasChecking = true

  constructor(visit: Visit, settings: FetchSettings, to: string) {
    this.#visit = visit
    this.#settings = settings
    this.#to = to
    this.#progress = new ProgressBar(visit.network)
  }

  /** Fetches an offer once. */
  add(offer: Offer): void {
    const { overwrite, max } = this.#settings
    const fetched = offer.fetch({
      to: this.#to,
      signal: this.#visit.signal,
      overwrite,
      delete: this.#settings.delete,
      bytesMax: max,
      onProgress: (next) => this.advance(offer, next),
    })
    this.follow(offer, fetched)
  }

  /** Shows the progress and the outcome of a fetch. */
  follow(offer: Offer, fetched: Promise<unknown>): void {
    this.begin(offer)
    const pending = this.#await(offer, fetched).then((isComplete) => {
      this.#pending.delete(pending)
      this.#hasFailed ||= !isComplete
    })
    this.#pending.add(pending)
  }

  /**
   * Waits for all fetches.
   * @returns whether all succeeded.
   */
  async done(): Promise<boolean> {
    for (const pending of this.#pending) await pending
    return !this.#hasFailed
  }

  /** Starts showing the progress of a fetch. */
  begin(offer: Offer): void {
    const { network } = this.#visit
    const { name, bytes: total } = offer
    const progress = { bytes: 0, total, holders: 0, isDiskFull: false, isChecking: true }
    const movedAt = network.now
    if (this.#running.size === 0) this.#tick()
    this.#running.set(offer, { name, progress, movedAt, reported: undefined })
  }

  advance(offer: Offer, next: FetchProgress): void {
    const running = this.#running.get(offer)
    if (running === undefined) return
    if (next.bytes !== running.progress.bytes) running.movedAt = this.#visit.network.now
    const isNews = next.isDiskFull !== running.progress.isDiskFull
    running.progress = next
    running.needsSpace = false
    if (isNews) this.#explain(running)
    this.#draw()
  }

  /** The update of an offer has found the disk full, so no peer is to blame for the pause. */
  awaitSpace(offer: Offer): void {
    const running = this.#running.get(offer)
    if (running !== undefined) running.needsSpace = true
  }

  /** Stops showing the progress of a fetch, and lists the entries that its publisher omitted. */
  end(offer: Offer): void {
    const { print, printJson, warn, signal } = this.#visit
    const running = this.#running.get(offer)
    if (running === undefined) return
    this.#running.delete(offer)
    if (this.#running.size === 0) this.#cancelTick()
    this.#progress.clear()
    const { id, name, leftOut: entries } = offer
    const { bytes, total } = running.progress
    if (signal.aborted && bytes > 0) {
      const percent = Math.floor((100 * bytes) / Math.max(1, total))
      print(`${percent} % of ${sanitize(name)} is here: the same command goes on from there`)
    }
    if (offer.isPartial) this.#partial.add(`${offer.from}/${name}`)
    else this.#partial.delete(`${offer.from}/${name}`)
    if (entries.length === 0) return
    for (const line of linesOf(entries)) warn(`${sanitize(offer.from)} has left out ${line}`)
    printJson({ event: 'left-out', time: Date.now(), id, name, entries })
  }

  /** Whether the publisher has left out an entry of the last version of some offer. */
  get isPartial(): boolean {
    return this.#partial.size > 0
  }

  showSuccess({ id, name, files, bytes }: Offer): void {
    const { print, printJson } = this.#visit
    const what = files === 1 ? '' : `, ${pluralize(files, 'file')}`
    print(`${sanitize(name)}${what}, ${formatSize(bytes)}, is in ${this.#to}`)
    printJson({ event: 'fetched', time: Date.now(), id, name, files, bytes })
  }

  showFailure({ id, name }: Pick<Offer, 'id' | 'name'>, error: unknown): void {
    const { printJson, printError } = this.#visit
    const entries = error instanceof IncompleteFetchError ? error.entries : []
    if (entries.length > 0) printJson({ event: 'unwritten', time: Date.now(), id, name, entries })
    printError(sanitize(error instanceof Error ? error.message : String(error)), linesOf(entries))
  }

  async #await(offer: Offer, fetched: Promise<unknown>): Promise<boolean> {
    const { print, signal } = this.#visit
    try {
      await fetched.finally(() => this.end(offer))
      this.showSuccess(offer)
      return true
    } catch (error) {
      if (error instanceof OfferEndedError) {
        print(`${sanitize(offer.name)} has changed: fetching the new version`)
        return true
      }
      if (!signal.aborted) this.showFailure(offer, error)
      return false
    }
  }

  #tick(): void {
    const { network, printJson } = this.#visit
    this.#cancelTick = network.schedule(TICK_MS, () => {
      for (const running of this.#running.values()) this.#explain(running)
      this.#draw()
      printJson({ event: 'progress', time: Date.now(), ...this.#sum() })
      this.#tick()
    })
  }

  /** Prints why a fetch is stalled, once for each reason. */
  #explain(running: RunningFetch): void {
    const { network, print, printJson } = this.#visit
    const { bytes, total, holders, isDiskFull, isChecking } = running.progress
    const isWaiting = (!isChecking || holders === 0) && network.now - running.movedAt >= WAITING_MS
    if (running.needsSpace) return
    const state = isDiskFull ? 'full' : isWaiting ? 'waiting' : undefined
    if (state === running.reported) return
    running.reported = state
    if (state === undefined) return
    this.#progress.clear()
    const name = sanitize(running.name)
    if (state === 'full')
      print(`the disk is full: make room for ${formatSize(total - bytes)}, and it goes on`)
    else print(`waiting for a peer that sends the rest of ${name}`)
    printJson({ event: state, time: Date.now(), name: running.name, bytes, total })
  }

  #sum() {
    let bytes = 0
    let total = 0
    let holders = 0
    let isChecking = false
    for (const { progress } of this.#running.values()) {
      bytes += progress.bytes
      total += progress.total
      holders = Math.max(holders, progress.holders)
      isChecking ||= progress.isChecking
    }
    return { bytes, total, holders, isChecking }
  }

  #draw(): void {
    const { bytes, total, holders, isChecking } = this.#sum()
    // Restart the rate estimate, because checking local files is faster than fetching.
    if (isChecking !== this.#wasChecking) this.#progress.restart()
    this.#wasChecking = isChecking
    const fact = isChecking ? 'looking at what is here' : `from ${pluralize(holders, 'peer')}`
    this.#progress.draw({ bytes, total }, [fact])
  }
}

function linesOf(entries: readonly { readonly name: string; readonly reason: string }[]): string[] {
  const lines = entries
    .slice(0, ENTRIES_MAX)
    .map(({ name, reason }) => sanitize(`${name}: ${reason}`))
  const more = entries.length - lines.length
  return more === 0 ? lines : [...lines, `${more} more, which --json names`]
}
