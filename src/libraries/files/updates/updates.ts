// Keeps a folder at the latest version of the offers in a group, all or nothing.

import { groupOfOffer, seriesOf } from '../../../../protocol/files/files.ts'
import { TimeoutError, UsageError } from '../../../errors.ts'
import type { Lyre } from '../../../node/lyre.ts'
import { type FilesHub, filesOf } from '../hub.ts'
import { internalsOf, type Offer } from '../offer.ts'
import { watchOffers } from '../watch.ts'
import type { Update, UpdateOptions } from './options.ts'
import type { UpdateState } from './state.ts'
import { Updater } from './updater.ts'
import { homeOf, homesIn, Versions, type VersionsDisk } from './versions.ts'

/** Peers can invent offers without end, and each takes a folder. */
const SERIES_MAX = 64
/** Timers have this limit. */
const TRIAL_MS_MAX = 2 ** 31 - 1

/** The updates from one start of the node until its stop. */
interface Run {
  readonly ending: AbortController
  /** By the name of their folder. */
  readonly updaters: Map<string, Updater>
  /** Resolves when the run before has ended, and interrupted trials have begun again. */
  ready: Promise<void>
  close(): void
}

/** The updates of one folder. */
export class Updates {
  readonly #tools: VersionsDisk
  readonly #hub: FilesHub
  readonly #group: string
  readonly #options: UpdateOptions
  #run: Run | undefined
  #ended: Promise<unknown> = Promise.resolve()

  /** Use updates(). */
  constructor(tools: VersionsDisk, lyre: Lyre, group: string, options: UpdateOptions) {
    check(lyre, options)
    this.#tools = tools
    this.#hub = filesOf(lyre)
    this.#group = group
    this.#options = { ...options, to: tools.store.disk.path.resolve(options.to) }
    this.#begin()
    // A node that has stopped may start again.
    lyre.on('enter', this.#begin).on('stop', this.#end)
  }

  /** Resolves when all known versions are done or have failed, also those whose trial a crash has interrupted. */
  async settled(): Promise<void> {
    const run = this.#run
    await run?.ready
    for (;;) {
      const works = [...(run?.updaters.values() ?? [])].flatMap(({ work }) => work ?? [])
      if (works.length === 0) return
      await Promise.all(works)
    }
  }

  /** Ends the updates, and resolves when the folder is free. A trial that is under way is repeated by the next call of updates(). */
  async close(): Promise<void> {
    this.#hub.lyre.off('enter', this.#begin).off('stop', this.#end)
    this.#end()
    await this.#ended
  }

  readonly #begin = (): void => {
    if (this.#run !== undefined) return
    const { lyre } = this.#hub
    const offers = watchOffers(this.#tools.store, lyre, this.#group, async (offer) => {
      if (this.#options.accept?.(offer) === false) return
      await run.ready
      this.#handleOffer(run, offer)
    })
    const unwatch = this.#hub.watch(() => {
      for (const updater of run.updaters.values()) updater.handleHolders()
    })
    const run: Run = {
      ending: new AbortController(),
      updaters: new Map(),
      ready: this.#ended.then(() => this.#resume(run)),
      close() {
        offers.close()
        unwatch()
      },
    }
    this.#run = run
  }

  readonly #end = (): void => {
    const run = this.#run
    if (run === undefined) return
    this.#run = undefined
    run.close()
    run.ending.abort(new TimeoutError('the updates have ended'))
    this.#ended = run.ready.then(() =>
      Promise.all([...run.updaters.values()].map((updater) => updater.close())),
    )
  }

  async #resume(run: Run): Promise<void> {
    const { to, accept } = this.#options
    // The first offer reports an error of the disk.
    for (const home of await homesIn(this.#tools.store.disk, to).catch(() => [])) {
      const state = await new Versions(this.#tools, to, home).load().catch(() => undefined)
      if (state?.pending === undefined || groupOfOffer(state.key) !== this.#group) continue
      const { name, from } = state
      if (accept?.({ name, from }) !== false) this.#add(run, home, state).start()
    }
  }

  #handleOffer(run: Run, offer: Offer): void {
    if (run.ending.signal.aborted) return
    const { id, name, from } = offer
    const { key } = internalsOf(offer)
    const home = homeOf(seriesOf(key))
    const known = run.updaters.get(home)
    if (known !== undefined || run.updaters.size < SERIES_MAX) {
      const updater = known ?? this.#add(run, home, { key, name, from, failed: [] })
      updater.start(offer)
      return
    }
    const error = new UsageError(
      `${name} is refused, because a folder takes the updates of ${SERIES_MAX} offers: choose offers by their name`,
    )
    this.#report({ state: 'failed', id, name, from, has: undefined, offer, error })
  }

  #add(run: Run, home: string, state: UpdateState): Updater {
    const options = this.#options
    const report = (update: Update) => this.#report(update)
    const context = { hub: this.#hub, options, signal: run.ending.signal, report }
    const updater = new Updater(context, new Versions(this.#tools, options.to, home), state)
    run.updaters.set(home, updater)
    return updater
  }

  #report(update: Update): void {
    const { onUpdate } = this.#options
    try {
      if (onUpdate !== undefined) onUpdate(update)
      else if (update.state === 'failed') this.#hub.warnings.warn(`${update.error?.message}`)
    } catch (error) {
      // As with other handlers, the error is uncaught, and the work goes on.
      this.#hub.lyre.clock.defer(() => {
        throw error
      })
    }
  }
}

function check(lyre: Lyre, options: UpdateOptions | undefined): void {
  const { to, trial, trialMs = 1 } = options ?? {}
  if (typeof to !== 'string' || to === '') {
    throw new UsageError('updates() needs the option to, a folder')
  }
  for (const name of ['trial', 'accept', 'onUpdate', 'onProgress'] as const) {
    if (options?.[name] !== undefined && typeof options[name] !== 'function') {
      throw new UsageError(`${name} has to be a function`)
    }
  }
  if (typeof trialMs !== 'number' || !(trialMs >= 1 && trialMs <= TRIAL_MS_MAX)) {
    throw new UsageError(`trialMs has to be a number from 1 to ${TRIAL_MS_MAX}, not ${trialMs}`)
  }
  if (trial !== undefined && !lyre.diagnostics().security) {
    throw new UsageError(
      'a trial (--then) needs a sealed network, because anybody can offer files in an open one: run lyre secure, or set networkKey (--key)',
    )
  }
}
