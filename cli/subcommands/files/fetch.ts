// `lyre fetch`: gets the files that peers offer to a group.

import { InvalidArgumentError } from 'commander'
import { formatSize, parseSize } from '../../../src/base/sizes.ts'
import { sortedOffers } from '../../../src/base/sort-order.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import { undoInterruptedTrial } from '../../../src/fleet/installer/undo-record.ts'
import { DeployTrials } from '../../../src/fleet/updater/deploy-trials.ts'
import {
  type InstalledApp,
  installationIn,
  openInstalledApp,
} from '../../../src/fleet/updater/installed-app.ts'
import { localProgramsOf } from '../../../src/fleet/updater/local-programs.ts'
import { monitorPrograms } from '../../../src/fleet/updater/program-monitor.ts'
import { servePrograms } from '../../../src/fleet/updater/program-server.ts'
import { type Peer, UsageError } from '../../../src/index.ts'
import { findOffers, keepFolder, type Offer, offers } from '../../../src/libraries/files/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'
import { childVariablesOf } from '../../shared/child-environment.ts'
import {
  parsePath,
  parseText,
  parseTimeoutMs,
  USER_NAME,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import { findName, hintsOfSearch, withPeer } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { AtomicUpdates } from './atomic-updates.ts'
import { Fetches, type FetchSettings } from './fetch-progress.ts'
import { monitor } from './monitor-command.ts'

const WAIT_MS = 10_000
const POLL_MS = 50

/** Declares the flags and the action of `lyre fetch`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('[name...]', 'only offers with these names')
    .option('--group <group>', 'get the files for this group', (group: string) => [
      parseText(group),
    ])
    .option('--to <folder>', 'write them into this folder', parsePath)
    .option('--list', 'only show what is offered')

  withPeer(subcommand, 'only what the peer with this name or uuid offers', {
    alias: '--from <peer>',
  })
    .option('--watch', 'keep the folder like the offers, and serve them, until Ctrl-C')
    .option('--overwrite', 'replace files that have other content')
    .option('--delete', 'remove the files of earlier versions that the new one lacks')
    .option(
      '--atomic',
      'all or nothing: show a version only when it is complete; needs a sealed network',
    )
    .option(
      '--then <command>',
      'all or nothing, and roll back if this command fails; needs a sealed network',
      parseCommand,
    )
    .option('--check <command>', 'also roll back if this fails during the probation', parseCommand)
    .option(
      '--probation <duration>',
      'how long that lasts, unless the deploy says it (default 30s)',
      parseTimeoutMs,
    )
    .option(
      '--monitor <command>',
      'with --watch: report a problem while this fails; runs every 20s',
      parseCommand,
    )
    .option('--trial <duration>', 'how long each command may take (default 60s)', parseTrial)
    .option('--packages', 'ask lyre deploy to also send the packages of the application')
    .option('--installation <folder>', 'be the updater that lyre install has set up', parsePath)
    .option('--max <size>', 'refuse larger offers (default 16G)', parseSize)
  withWait(subcommand, 'how long to look for an offer', { ms: WAIT_MS })

  withNetwork(withJson(withName(subcommand, USER_NAME))).addHelpText(
    'after',
    `
If it is interrupted, the same command goes on where it stopped. It ends when it
has everything. The exit code is 1 if a member of the group does not answer.

The commands of --then and --check run in a shell, with the variables
LYRE_UPDATE_NAME, LYRE_UPDATE_FROM, LYRE_UPDATE_ID, LYRE_UPDATE_FOLDER,
LYRE_UPDATE_ATTEMPT, and LYRE_UPDATE_STEP: trial, check, or return after a
version has failed.

Examples:
  lyre fetch --group UPDATES --list
  lyre fetch --group UPDATES --to inbox
  lyre fetch photos --group UPDATES --to inbox --watch
  lyre fetch app --group UPDATES --to /opt/shop --watch --then ./restart.sh`,
  )
  subcommand.setAction(run)
}

function parseCommand(text: string): string {
  if (text.trim() !== '') return text
  throw new InvalidArgumentError('It has to be a command.')
}

function parseTrial(text: string): number {
  const ms = parseTimeoutMs(text)
  if (ms > 0) return ms
  throw new InvalidArgumentError('It has to be at least 1ms.')
}

/** @throws UsageError if a flag lacks the one that it belongs to. */
function checkCommandFlags(settings: FetchSettings): void {
  if (settings.trial !== undefined && (settings.then ?? settings.check) === undefined) {
    throw new UsageError('--trial is the time limit of a command: add --then COMMAND')
  }
  if (settings.probation !== undefined && settings.check === undefined) {
    throw new UsageError('--probation is how long a check has to succeed: add --check COMMAND')
  }
  if (settings.installation && (settings.then ?? settings.check ?? settings.monitor)) {
    throw new UsageError(
      '--installation tests the programs itself: leave out --then, --check and --monitor',
    )
  }
  if (settings.monitor !== undefined && !settings.watch) {
    throw new UsageError('--monitor runs as long as this command does: add --watch')
  }
}

async function run(
  settings: FetchSettings,
  io: ProcessIo,
  names: readonly string[],
): Promise<number> {
  checkCommandFlags(settings)
  const folder = settings.installation ?? installationIn(settings.then)
  const installed = folder === undefined ? undefined : openInstalledApp(folder)
  if (installed !== undefined && (await undoInterruptedTrial(installed))) {
    io.errors.write('lyre: an install was interrupted, so the previous settings are restored\n')
    // systemd starts the updater of those settings.
    return 1
  }
  return await fetch(settings, io, names, installed)
}

function fetch(
  settings: FetchSettings,
  io: ProcessIo,
  names: readonly string[],
  installed: InstalledApp | undefined,
): Promise<number> {
  const { group: [group] = [], to, list, name = defaultName() } = settings
  if (group === undefined) throw new UsageError('name the group that has the files: --group GROUP')
  if (to === undefined && !list) throw new UsageError('name the folder for the files: --to FOLDER')

  const hasTrial = (installed ?? settings.then ?? settings.check) !== undefined
  const isAtomic = !list && (settings.atomic || hasTrial)
  if (settings.packages && !isAtomic) {
    throw new UsageError('--packages is for updates: add --atomic, or --then COMMAND')
  }

  return visit({ ...settings, name }, io, async (visit) => {
    const { lyre, network, signal, print, warn, pause } = visit
    printWarnings(visit)

    const from = settings.peer && (await findName(visit, settings.peer))
    const accept = (offer: Pick<Offer, 'name' | 'from'>) =>
      (names.length === 0 || names.includes(offer.name)) &&
      (from === undefined || from === offer.from)

    const found: Offer[] = []
    const fetches = new Fetches(visit, settings, to ?? '')
    const { variables } = io
    const trials = installed && new DeployTrials(installed)
    const atomic = isAtomic
      ? new AtomicUpdates(visit, fetches, {
          settings,
          group,
          names,
          accept,
          variables,
          trials,
          installed,
        })
      : undefined
    if (installed && atomic) servePrograms(lyre, localProgramsOf(installed, atomic))
    const work = atomic ?? fetches

    if (settings.watch && !list && !atomic) keep(visit, fetches, { settings, group, accept })
    else {
      offers(lyre, group, (offer) => {
        if (!accept(offer)) return
        // Do not collect offers with --watch, because each would keep its manifest in memory until
        // the command ends.
        if (!settings.watch) found.push(offer)
        if (list !== true && atomic === undefined) fetches.add(offer)
        else if (list && settings.watch) show(visit, offer)
      })
    }

    try {
      await lyre.start({ signal })
      if (installed && atomic) monitorPrograms(lyre, installed, print, atomic)
      else if (settings.monitor !== undefined)
        monitor(lyre, settings.monitor, childVariablesOf(variables, settings.state))

      if (settings.watch) {
        print(`waiting for files for ${sanitize(group)}. Ctrl-C ends this`)
        await new Promise((resolve) => signal.addEventListener('abort', resolve))
        await work.done()
        return 0
      }

      const lateAt = network.now + settings.wait
      let synced = await lyre.synced({ group, signal, timeoutMs: settings.wait })
      const isFinal = found.length > 0 && network.now < lateAt
      while (found.length === 0 && network.now < lateAt) await pause(POLL_MS)
      // --wait limits only the search for the first offer.
      if (found.length > 0 && !isFinal) synced = await lyre.synced({ group, signal })

      const members = synced.missing.filter((peer) => from === undefined || peer.name === from)
      const missing = await publishersAmong(visit, members)
      const isDoubtful = missing.length > 0 || (found.length > 0 && synced.missing.length === 0)
      if (!synced.isComplete && isDoubtful) warn(describeMissing({ isComplete: false, missing }))

      // Wait for the work even if no offer was found, because an interrupted trial is repeated even
      // without a peer.
      if (found.length === 0) await work.done()
      signal.throwIfAborted()
      if (found.length === 0) {
        explainNoOffer(visit, settings, { group, names, from })
        return 1
      }

      if (list) for (const offer of sortedOffers(found)) show(visit, offer)
      const isComplete = await work.done()
      signal.throwIfAborted()
      return isComplete && missing.length === 0 && (list || !fetches.isPartial) ? 0 : 1
    } finally {
      await atomic?.close()
    }
  })
}

/** The offers that `--watch` follows. */
interface Kept {
  readonly settings: FetchSettings
  readonly group: string
  readonly accept: (offer: Pick<Offer, 'name' | 'from'>) => boolean
}

function keep({ lyre, signal }: Visit, fetches: Fetches, { settings, group, accept }: Kept): void {
  const folder = keepFolder(lyre, group, {
    name: accept,
    to: settings.to ?? '',
    overwrite: settings.overwrite,
    delete: settings.delete === true,
    bytesMax: settings.max,
    onFetch: (offer, fetched) => fetches.follow(offer, fetched),
    onProgress: (progress, offer) => fetches.advance(offer, progress),
  })
  signal.addEventListener('abort', () => folder.close())
}

function printWarnings({ lyre, warn, printError }: Visit): void {
  lyre.on('warning', ({ code, text }) => code === 'offer-failed' && printError(sanitize(text), []))
  lyre.on('warning', ({ code, text }) => code === 'update-put-aside' && warn(sanitize(text)))
  lyre.on('warning', ({ code, text }) => code === 'folder-mixed' && warn(sanitize(text)))
}

/** The offers that the command has looked for. */
interface Search {
  readonly group: string
  readonly names: readonly string[]
  readonly from: string | undefined
}

function explainNoOffer(
  { lyre, printError }: Visit,
  settings: FetchSettings,
  { group, names, from }: Search,
): void {
  const refusal = lyre.problems().findLast(({ code }) => code === 'forbidden')
  if (refusal !== undefined) {
    printError(`no offer to ${sanitize(group)} can be taken: ${sanitize(refusal.text)}`, [])
    return
  }

  const called = names.length === 0 ? '' : ` called ${sanitize(names.join(' or '))}`
  const flag = settings.from === undefined ? '--peer' : '--from'
  const by = from === undefined ? '' : ` by ${sanitize(from)} (${flag})`
  const why = `nothing${called} is offered to ${sanitize(group)}${by}: start lyre share there`
  printError(`${why}, or wait longer with --wait while it reads large files`, hintsOfSearch(lyre))
}

/**
 * The silent members that may be publishers. Others can be ignored: `lyre watch`, for example,
 * joins every group but offers nothing.
 */
async function publishersAmong({ lyre, signal }: Visit, members: readonly Peer[]): Promise<Peer[]> {
  if (members.length === 0) return []
  const { missing } = await findOffers(lyre, { signal })
  return members.filter(({ uuid }) => missing.some((peer) => peer.uuid === uuid))
}

function show({ print, printJson }: Visit, { id, name, from, files, bytes, peers }: Offer): void {
  const size = `${pluralize(files, 'file')}, ${formatSize(bytes)}`
  print(
    `${sanitize(name)}: ${size}, from ${sanitize(from)}; ${pluralize(peers.length, 'peer')} can send it`,
  )
  printJson({ event: 'offer', time: Date.now(), id, name, from, files, bytes, peers: peers.length })
}
