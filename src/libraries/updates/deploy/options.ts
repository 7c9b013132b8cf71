// The options and results of deploy() and deployBack().

import type { ReasonParts } from '../../../../protocol/base/trial-failure.ts'
import type { OfferId } from '../../../../protocol/files/files.ts'
import { TITLE_LENGTH_MAX } from '../../../../protocol/files/files.ts'
import type { AsideSummary, MachineState } from '../../../../protocol/files/machine-status.ts'
import { PROBATION_MS_MAX, type Stage, TURN_MAX } from '../../../../protocol/files/releases.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { InstallationFacts, VersionFacts } from '../../../../protocol/updates/facts.ts'
import { checkPatterns } from '../../files/exclude-patterns.ts'
import type { ReadProgress } from '../../files/source-reader.ts'
import {
  checkInteger,
  checkNumber,
  checkSignal,
  checkType,
  LyreError,
  type OptionNames,
  UsageError,
} from '../../kit.ts'
import { checkFacts } from './version-facts.ts'

/** How a version reaches the machines. */
export interface RolloutOptions {
  /**
   * The name of the offer. Default: the folder's name; for deployBack(), the name of the only
   * application on the machines.
   */
  readonly name?: string | undefined
  /**
   * How long the `check` of each machine must keep succeeding, in milliseconds. Default: 30,000.
   */
  readonly probationMs?: number | undefined
  /** How many machines update at once, after the first one has passed. Default: 5. */
  readonly batch?: number | undefined
  /** The names or uuids of machines that have to get the version. Default: those that are found. */
  readonly expect?: readonly string[] | undefined
  /** How long to wait while no machine makes progress. Default: 600,000. */
  readonly waitMs?: number | undefined
  /** Ends the rollout. Machines keep what they have, and no further one gets its turn. */
  readonly signal?: AbortSignal | undefined
  /** Called when the version is offered, and after each change. */
  readonly onRollout?: ((rollout: Rollout) => void) | undefined
}

/** What to deploy, and how. */
export interface DeployOptions extends RolloutOptions {
  /** The name of the folder on the machines. Default: the name that it has here. */
  readonly folderName?: string | undefined
  /** Entries that are not sent, as in a .gitignore in the folder: `['*.log', '/cache/']`. */
  readonly exclude?: readonly string[] | undefined
  /**
   * Also sends a `.env`, a `.git`, an `.npmrc` or a private key in an open network, where anybody
   * can fetch them. Default: false, which refuses such a folder there.
   */
  readonly allowSecrets?: boolean | undefined
  /**
   * The paths in the folder that hold the data of the application, such as `['data/', 'shop.db']`.
   * All versions on a machine share them. Paths that earlier deploys have named stay data.
   */
  readonly data?: readonly string[] | undefined
  /**
   * Paths that earlier deploys have named as data by mistake. Machines move their content to the
   * backup folder `aside`.
   */
  readonly notData?: readonly string[] | undefined
  /**
   * Whether the version includes the packages that the project of the folder needs in production.
   * Default: if a machine asks for them with the option `packages` of updates().
   */
  readonly packages?: boolean | undefined
  /** What the version tells the updaters, in its file `.lyre-facts.json`. Lyre adds to it. */
  readonly facts?: VersionFacts | undefined
  /** Called for each installed machine before the version is offered. Throw to refuse it. */
  readonly onInstallation?: ((facts: InstallationFacts, peer: Peer) => void) | undefined
  /** Called while the files are read. */
  readonly onProgress?: ((progress: ReadProgress) => void) | undefined
}

/** The names of the options of deployBack(). */
export const ROLLOUT_OPTIONS: OptionNames<RolloutOptions> = {
  name: true,
  probationMs: true,
  batch: true,
  expect: true,
  waitMs: true,
  signal: true,
  onRollout: true,
}

/** The names of the options of deploy(). */
export const DEPLOY_OPTIONS: OptionNames<DeployOptions> = {
  ...ROLLOUT_OPTIONS,
  folderName: true,
  exclude: true,
  allowSecrets: true,
  data: true,
  notData: true,
  packages: true,
  facts: true,
  onInstallation: true,
  onProgress: true,
}

/** A machine of a rollout. */
export interface RolloutMachine {
  /** The most recent node that ran on the machine. */
  readonly peer: Peer
  /** False after the machine's node has exited. The other fields then keep their last values. */
  readonly isHere: boolean
  readonly state: MachineState
  /** The id of the last version that has passed its trial there. */
  readonly version: OfferId | undefined
  /** How much of the new version it has, from 0 to 1. */
  readonly progress: number
  /** Why it has failed, refuses or cannot go on. The text comes from the peer. */
  readonly reason: string | undefined
  /** Set if `reason` quotes the output of programs. */
  readonly reasonParts?: ReasonParts | undefined
  /**
   * Whether it takes part in the staged rollout. Without `--atomic`, it gets the version in the
   * last stage.
   */
  readonly isStaged: boolean
  /** Whether it has a `check`. Without one, a version has no probation there. */
  readonly hasCheck: boolean
  readonly putAside: AsideSummary | undefined
}

/** The progress of a deploy. */
export interface Rollout {
  readonly id: OfferId
  readonly name: string
  readonly files: number
  readonly bytes: number
  /** The data paths, each with the name of the folder in front. */
  readonly data: readonly string[]
  /**
   * `staged`: machines wait for their turn. `open`: any machine may take the version, now or later.
   * `stopped`: no machine may.
   */
  readonly stage: Stage
  /** Sorted by name. */
  readonly machines: readonly RolloutMachine[]
  /**
   * The names in `expect` that match no known machine, and the names of group members that do not
   * answer.
   */
  readonly missing: readonly string[]
  /** Set if all machines had this code already, so that no program has restarted. */
  readonly isUnchanged?: true
}

/** A version has not reached all machines. */
export class RolloutError extends LyreError {
  override readonly name = 'RolloutError'
  readonly code = 'ERR_LYRE_ROLLOUT'
  /** The state of the rollout when it ended. */
  readonly rollout: Rollout

  constructor(message: string, rollout: Rollout) {
    super(message)
    this.rollout = rollout
  }
}

/** @throws UsageError if an option is wrong. */
export function checkOptions(options: DeployOptions): void {
  const { name, probationMs = 0, batch = 1, waitMs = 1, signal } = options
  checkType('name', name, 'string')
  if (name === '' || (name?.length ?? 0) > TITLE_LENGTH_MAX) {
    throw new UsageError(`the name of an offer has 1 to ${TITLE_LENGTH_MAX} characters`)
  }
  checkNumber('probationMs', probationMs, { min: 0, max: PROBATION_MS_MAX })
  checkInteger('batch', batch, { min: 1, max: TURN_MAX })
  checkNumber('waitMs', waitMs, { min: 1, max: PROBATION_MS_MAX })
  checkSignal(signal)
  checkPatterns(options.exclude)
  checkFacts(options.facts)
  checkType('packages', options.packages, 'boolean')
  for (const key of ['onRollout', 'onInstallation', 'onProgress'] as const)
    checkType(key, options[key], 'function')
  for (const key of ['expect', 'data', 'notData'] as const) {
    const list: unknown = options[key] ?? []
    if (Array.isArray(list) && list.every((one) => typeof one === 'string' && one !== '')) continue
    throw new UsageError(`${key} is a list of strings that are not empty`)
  }
}
