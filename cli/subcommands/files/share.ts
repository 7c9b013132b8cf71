// `lyre share`: offers files to a group, and shows who has them.

import { comparePeers } from '../../../src/base/sort-order.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { type FleetMember, publish, type Share } from '../../../src/libraries/files/index.ts'
import { PUBLISHER_HEADERS } from '../../../src/visitors/visitor-headers.ts'
import {
  formatDuration,
  integer,
  listed,
  type NodeSettings,
  parseText,
  parseTimeoutMs,
  USER_NAME,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { commaSeparated, type Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { expandWildcards } from '../../shared/wildcards.ts'
import { FleetReport } from './fleet-report.ts'
import { listOf } from './formatting.ts'
import { showReading } from './read-progress.ts'
import { expectsPrograms, type Goal, goalStatusOf } from './share-exit-condition.ts'

const NAME = `${USER_NAME}; a new version needs the same one`
/** How often the command polls for a new version. */
const TICK_MS = 2_000
/** The time limit of --expect. */
const WAIT_MS = 600_000

/** The flags of `lyre share`. */
interface ShareSettings extends NodeSettings, Goal {
  /** Patterns as in .gitignore. */
  readonly exclude?: readonly string[]
  readonly allowSecrets?: true
  /** The name of the offer. */
  readonly as?: string
}

/** Declares the flags and the action of `lyre share`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('<file...>', 'files and folders; * and ? work in every shell')
    .option('--group <group>', 'offer them to this group', (group: string) => [parseText(group)])
    .option('--as <name>', 'its name; a later offer with this name replaces it', parseText)
    .option('--exclude <pattern>', 'leave out what matches, as in .gitignore', listed)
    .option('--allow-secrets', 'also offer .env, .git, .npmrc and private keys in folders')
    .option('--count <n>', 'end when this many peers have everything', integer(1))
    .option(
      '--expect <peers>',
      'end when these peers, or the programs that fetch on these machines, have it: pi1,pi2',
      commaSeparated(parseText),
    )
    .option(
      '--wait <duration>',
      `end after this time (default ${formatDuration(WAIT_MS)} with --expect, else never)`,
      parseTimeoutMs,
    )
  withNetwork(withJson(withName(subcommand, NAME))).addHelpText(
    'after',
    `
Peers get them with lyre fetch, now or later, until Ctrl-C. Those that have them
serve them too. If a file changes, the new one is offered.

Examples:
  lyre share update-1.4.tgz photos/ --group UPDATES
  lyre share *.pdf --group OPS --count 3
  lyre share app --group UPDATES --exclude .git --expect pi1,pi2 --wait 5m

Exit codes: 0: done; 1: a machine failed or is missing, or a file was left out;
2: wrong usage.`,
  )
  subcommand.setAction(share)
}

function share(
  settings: ShareSettings,
  io: ProcessIo,
  patterns: readonly string[],
): Promise<number> {
  const { group: [group] = [], name = defaultName(), as, exclude, allowSecrets } = settings
  const { count, expect, wait = expect && WAIT_MS } = settings
  const goal = { count, expect: expect && [...new Set(expect)], wait }
  if (group === undefined) throw new UsageError('name the group that gets the files: --group GROUP')

  const paths = patterns.flatMap(expandWildcards)
  const options = { headers: PUBLISHER_HEADERS }
  return visit({ ...settings, name, options }, io, async (visit) => {
    const { lyre, signal, printError } = visit

    let share: Share | undefined
    lyre.on('warning', ({ code, text, peerUuid }) => {
      if (code !== 'offer-failed') return
      // The text report already names each failed machine, so skip the duplicate warning. JSON
      // output has both.
      const isAbout = ({ peer, state }: FleetMember) => state === 'failed' && peer.uuid === peerUuid
      if (settings.json || !share?.fleet.some(isAbout)) printError(sanitize(text), [])
    })

    if (lyre.device !== undefined) await syncDeviceList(visit)
    const { onProgress, clear } = showReading(visit)
    const how = { signal, name: as, exclude, allowSecrets, onProgress }
    share = await publish(lyre, group, paths, how).finally(clear)
    await lyre.start({ signal })

    const report = new FleetReport(visit, share)
    const { fleet, isLate } = await follow(visit, { share, report, goal })
    // Warnings are emitted in a later tick of the event loop, and should be printed before the
    // result.
    await new Promise<void>((resolve) => lyre.clock.defer(resolve))

    const status = goalStatusOf(fleet, goal)
    const { isSuccess, missing } = status
    report.end(fleet, missing)
    if (!isSuccess) {
      const why = shortfallOf(fleet, { missing, count })
      printError(
        isLate ? `the time is up (--wait): ${why}` : why,
        fleet.length > 0 ? [] : hintsOfSearch(lyre),
      )
    }

    const { leftOut } = share
    if (leftOut.length > 0) {
      printError(`the version lacks ${listOf(leftOut)}: repair that, or exclude it (--exclude)`, [])
    }
    const isWhole = isSuccess && leftOut.length === 0
    report.writeResult(fleet, { ...status, isSuccess: isWhole })
    return isWhole ? 0 : 1
  })
}

/**
 * Syncs the list of devices first, because this machine may have been granted the right to share
 * while it was off.
 */
async function syncDeviceList({ lyre, signal }: Visit): Promise<void> {
  await lyre.start({ signal })
  await lyre.synced({ signal })
}

/**
 * Reports changes until the goal is reached or unreachable, or a signal arrives.
 * @returns a snapshot of the fleet at that moment, and whether the time limit ran out.
 */
function follow(
  { lyre, network, signal }: Visit,
  { share, report, goal }: { share: Share; report: FleetReport; goal: Goal },
): Promise<{ fleet: readonly FleetMember[]; isLate: boolean }> {
  return new Promise((resolve) => {
    let cancelTick = () => {}
    let hasSearched = false
    const endSearch = (): void => {
      hasSearched = true
    }
    if (goal.expect !== undefined) lyre.synced({ signal }).then(endSearch, endSearch)

    const end = (isLate: boolean) => {
      cancelTick()
      cancelLate?.()
      lyre.off('value', update).off('warning', update)
      resolve({ fleet: sortedFleet(share), isLate })
    }

    const update = () => {
      cancelTick()
      cancelTick = network.schedule(TICK_MS, update)
      const fleet = sortedFleet(share)
      report.update(fleet)
      const { isReached, isLost } = goalStatusOf(fleet, goal)
      const isComplete = hasSearched || !expectsPrograms(fleet, goal)
      if ((isReached && isComplete) || isLost || signal.aborted) end(false)
    }

    const { wait } = goal
    const cancelLate = wait === undefined ? undefined : network.schedule(wait, () => end(true))
    signal.addEventListener('abort', () => end(false))
    lyre.on('value', update).on('warning', update)
    update()
  })
}

function sortedFleet({ fleet }: Share): FleetMember[] {
  return fleet.toSorted((one, other) => comparePeers(one.peer, other.peer))
}

/** Names the machines that do not have the version. */
function shortfallOf(
  fleet: readonly FleetMember[],
  { missing, count = 0 }: { missing: readonly string[]; count: number | undefined },
): string {
  const namesIn = (...states: FleetMember['state'][]) =>
    fleet.filter(({ state }) => states.includes(state)).map(({ peer }) => peer.name)
  const doneCount = namesIn('done').length
  const lists = {
    failed: namesIn('failed'),
    'not finished': namesIn('behind', 'fetching', 'trying'),
    missing,
  }
  return [
    `${pluralize(doneCount, 'machine')} done${doneCount < count ? ` of ${count} (--count)` : ''}`,
    ...Object.entries(lists).flatMap(([label, names]) =>
      names.length === 0 ? [] : `${label}: ${listOf(names)}`,
    ),
  ].join('; ')
}
