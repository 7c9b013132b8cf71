// `lyre fetch --atomic` and `--then`: runs atomic updates, and prints their progress.

import { sanitize } from '../../../src/base/wording.ts'
import { canWriteAnyFile, programGidOf } from '../../../src/fleet/systemd/program-user.ts'
import { AnnouncedFacts } from '../../../src/fleet/updater/announced-facts.ts'
import type { DeployTrials } from '../../../src/fleet/updater/deploy-trials.ts'
import type { InstalledApp } from '../../../src/fleet/updater/installed-app.ts'
import type { WatchedUpdates } from '../../../src/fleet/updater/program-monitor.ts'
import {
  type Offer,
  OfferEndedError,
  type Update,
  type UpdateOptions,
  type Updates,
  updates,
} from '../../../src/libraries/files/index.ts'
import { childVariablesOf } from '../../shared/child-environment.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import type { Fetches, FetchSettings } from './fetch-progress.ts'
import { runTrial } from './trial-command.ts'

const TRIAL_MS = 60_000
/**
 * Disables the library's trial timeout. runTrial() has its own, so that it can report the output of
 * a command that hangs.
 */
const NO_LIMIT_MS = 2 ** 31 - 1

interface AtomicOptions extends Pick<ProcessIo, 'variables'>, Pick<UpdateOptions, 'accept'> {
  readonly settings: FetchSettings
  readonly installed: InstalledApp | undefined
  readonly group: string
  /** The names of the offers to accept. Empty for all. */
  readonly names: readonly string[]
  /** Replaces the commands of `--then` and `--check` on an installed machine. */
  readonly trials: DeployTrials | undefined
}

/** The updates of one command. */
export class AtomicUpdates implements WatchedUpdates {
  readonly #visit: Visit
  readonly #fetches: Fetches
  readonly #updates: Updates
  readonly #trials: DeployTrials | undefined
  readonly #announced: AnnouncedFacts | undefined
  readonly #fetching = new Set<Offer>()
  /** The offers whose last version has failed. */
  readonly #failed = new Set<string>()
  /** The ids of the versions that are being tried or rolled back. */
  readonly #onTrial = new Set<string>()

  /** @throws UsageError if the network is not sealed. */
  constructor(visit: Visit, fetches: Fetches, options: AtomicOptions) {
    const { settings, group, names, accept, variables, trials } = options
    const { to = '', overwrite, max, then, check, probation } = settings
    const limitMs = settings.trial ?? TRIAL_MS
    const inherited = childVariablesOf(variables, settings.state)
    const running = (
      flag: '--then' | '--check',
      command: string | undefined,
    ): UpdateOptions['trial'] =>
      command === undefined
        ? undefined
        : (trial) => runTrial({ flag, command, limitMs }, trial, inherited)
    this.#visit = visit
    this.#fetches = fetches
    this.#trials = trials
    this.#announced = options.installed && new AnnouncedFacts(options.installed)
    this.#updates = updates(visit.lyre, group, {
      to,
      accept,
      overwrite,
      bytesMax: max,
      trialMs: NO_LIMIT_MS,

      trial: trials?.trial.bind(trials) ?? running('--then', then),
      check: trials?.check.bind(trials) ?? running('--check', check),
      probationMs: probation,
      packages: settings.packages && (names.length === 0 || names),
      programGid:
        options.installed && programGidOf(options.installed.machine, options.installed.app),
      sharePackages: options.installed && !canWriteAnyFile(options.installed.settings),
      installation: this.#announced?.facts,
      onUpdate: (update) => {
        if (update.state === 'trying' || update.state === 'returning') {
          this.#onTrial.add(update.id)
          trials?.begin()
        } else this.#onTrial.delete(update.id)
        if (update.state === 'done' || update.state === 'failed')
          trials?.end(update.state === 'done')
        this.#show(update)
      },
      onProgress: (progress, offer) => fetches.advance(offer, progress),
    })
    visit.signal.addEventListener('abort', () => void this.#updates.close())
  }

  get isOnTrial(): boolean {
    return this.#onTrial.size > 0
  }

  get isSwitching(): boolean {
    return this.#trials?.isSwitching ?? false
  }

  handleRuns(runs: Parameters<WatchedUpdates['handleRuns']>[0]): void {
    this.#announced?.renew(this.#updates, runs)
  }

  /** @returns whether the last version of each offer has succeeded. */
  async done(): Promise<boolean> {
    await this.#updates.settled()
    return this.#failed.size === 0
  }

  async close(): Promise<void> {
    await this.#updates.close()
    for (const offer of this.#fetching) this.#fetches.end(offer)
  }

  #show({ state, id, name, from, has, offer, error }: Update): void {
    const { print, printJson } = this.#visit
    const fetches = this.#fetches
    if (offer !== undefined && state === 'fetching') {
      this.#fetching.add(offer)
      fetches.begin(offer)
    } else if (offer !== undefined && state === 'full') fetches.awaitSpace(offer)
    else if (offer !== undefined) {
      this.#fetching.delete(offer)
      fetches.end(offer)
    }

    const facts = { state, id, name, from, has: has ?? null, reason: error?.message ?? null }
    printJson({ event: 'update', time: Date.now(), ...facts })

    const title = sanitize(name)
    const key = JSON.stringify([name, from])
    if (state === 'full') print('the disk is full: make room, and it goes on')
    else if (state === 'waiting') print(sanitize(`${error?.message}`))
    else if (state === 'trying') print(`${title} is on trial`)
    else if (state === 'returning') print(`${title} has failed its trial: going back`)
    else if (state === 'outdated') {
      if (error === undefined)
        print(`a peer offers an earlier version of ${title}: keeping this one`)
      else if (error instanceof OfferEndedError)
        print(`${title} has changed: fetching the new version`)
      else
        print(
          `${sanitize(error.message)}: ${has ? 'keeping this version' : 'waiting for the next deploy'}`,
        )
    } else if (state === 'failed') {
      this.#failed.add(key)
      fetches.showFailure({ id, name }, error)
    } else if (state === 'done') {
      this.#failed.delete(key)
      if (offer === undefined) print(`${title} has passed its trial`)
      else fetches.showSuccess(offer)
    }
  }
}
