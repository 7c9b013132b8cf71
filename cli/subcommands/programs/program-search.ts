// Finds the programs that the user has asked for, and names each machine that cannot answer.

import { compareTexts, sorted } from '../../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { surveyOf } from '../../../src/fleet/survey/node-summary.ts'
import type { Peer, Synced } from '../../../src/index.ts'
import { describeMissing } from '../../../src/visitors/incomplete-results.ts'
import { isInternal } from '../../shared/event-formatter.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import { tryJoin } from '../../shared/subcommand-runner.ts'
import type { ProgramVisit } from './program-visit.ts'
import {
  isOnMachine,
  labelOf,
  machineOf,
  matchesProgram,
  type RemoteProgram,
  selectsMachine,
  selectsProgram,
} from './targets.ts'
import { mayBeUpdater } from './updater-client.ts'

/** Each installed updater sets such a value to a list with its application (releases.md 4.2). */
const PACKAGES_KEYS = 'lyre/files/packages-*'
const POLL_MS = 100

/** @returns the selected programs, sorted by name. All that is left out goes to `visit.fail()`. */
export async function findPrograms(visit: ProgramVisit): Promise<RemoteProgram[]> {
  const { lyre, client, targets, signal } = visit
  const synced = await awaitMachines(visit)
  const outdated = await findOutdated(visit)
  const updaters = client.updaters().filter((peer) => selectsMachine(visit, peer))
  const programs = (await Promise.all(updaters.map((peer) => listPrograms(visit, peer)))).flat()
  signal.throwIfAborted()

  const unmatched = targets.filter((target) => !programs.some((one) => matchesProgram(target, one)))
  for (const application of outdated) {
    const { peer, app } = application
    const mayHaveTarget = unmatched.some((target) => isOnMachine(target, peer.name))
    if (!mayHaveTarget && !selectsProgram(visit, application)) continue
    visit.fail(
      `${peer.name}: the updater of ${app} is too old for this command, or was set up by hand: run lyre install for that machine`,
      peer.name,
    )
  }
  for (const target of unmatched) {
    if (!outdated.some(({ peer }) => isOnMachine(target, peer.name)))
      reportUnmatched(visit, target, programs)
  }

  // One of two updaters on a machine may be silent while the other one answers.
  const missing = synced.missing.filter((peer) => targets.includes(peer.name))
  if (missing.length > 0) visit.fail(describeMissing({ isComplete: false, missing }))

  if (targets.length === 0) await reportAbsent(visit, synced)
  if (programs.length === 0 && !visit.hasFailed()) {
    visit.fail(
      `no machine that lyre install has set up is ${placeOf(visit)}`,
      undefined,
      hintsOfSearch(lyre),
    )
  }
  return programs
    .filter((program) => selectsProgram(visit, program))
    .sort((one, other) => compareTexts(labelOf(one), labelOf(other)))
}

/** All programs of one updater. A failure goes to `visit.fail()`. */
export function listPrograms(visit: ProgramVisit, peer: Peer): Promise<RemoteProgram[]> {
  return visit.client.list(peer).catch(({ message }: Error) => {
    visit.fail(`${peer.name}: ${message}`, peer.name)
    return []
  })
}

function awaitMachines(visit: ProgramVisit): Promise<Synced> {
  const poll = (): true | undefined => {
    const here = candidatesOf(visit)
    const isHere = (target: string): boolean => here.some(({ name }) => isOnMachine(target, name))
    return (here.length > 0 && visit.targets.every(isHere)) || undefined
  }
  return visit.search({ poll, timeoutMs: visit.waitMs, isPatient: true })
}

function candidatesOf(visit: ProgramVisit): Peer[] {
  return visit.lyre.peers().filter((peer) => mayBeUpdater(peer) && selectsMachine(visit, peer))
}

/** The applications whose updaters are not in the channel. Their programs are unknown. */
async function findOutdated(visit: ProgramVisit): Promise<RemoteProgram[]> {
  const { lyre, client, signal, waitMs } = visit
  const isOutside = ({ uuid }: Peer): boolean => !client.updaters().some((one) => one.uuid === uuid)
  const groups = new Set(
    candidatesOf(visit)
      .filter(isOutside)
      .flatMap((peer) => peer.groups)
      .filter((group) => !isInternal(group)),
  )
  if (groups.size === 0) return []

  // Only the members of an updater's group get its values.
  for (const group of groups) tryJoin(lyre, group)
  lyre.want(PACKAGES_KEYS)
  const { items } = await lyre.findValues(PACKAGES_KEYS, { signal, timeoutMs: waitMs })
  for (const group of groups) lyre.leave(group)

  return items
    .filter(({ peer }) => mayBeUpdater(peer) && isOutside(peer) && selectsMachine(visit, peer))
    .flatMap(({ peer, value }) =>
      Array.isArray(value) && typeof value[0] === 'string' ? { peer, app: value[0], name: '' } : [],
    )
}

function reportUnmatched(
  visit: ProgramVisit,
  target: string,
  programs: readonly RemoteProgram[],
): void {
  const machine = machineOf(target)
  const others = programs.filter(({ peer }) => isOnMachine(target, peer.name)).map(labelOf)
  if (others.length > 0) {
    visit.fail(`there is no program ${target}. That machine has: ${others.join(', ')}`, machine)
    return
  }

  const names = sorted([...new Set(visit.client.updaters().map(({ name }) => name))])
  const here = names.length === 0 ? '' : `. Machines that answer: ${listNames(names)}`
  const why = `no updater of ${machine} is ${placeOf(visit)}: check its name, its power and its network${here}`
  visit.fail(why, machine, hintsOfSearch(visit.lyre))
}

/** Names the machines that `lyre status` misses, because they may have programs too. */
async function reportAbsent(visit: ProgramVisit, synced: Synced): Promise<void> {
  const { lyre, network } = visit
  if (!synced.isComplete) visit.fail(describeMissing(synced))

  const watch = lyre.watchStatus()
  const endAt = network.now + visit.waitMs
  while (watch.list().some(({ state }) => state === 'pending') && network.now < endAt) {
    await visit.pause(POLL_MS)
  }
  const { nodes, devices = [] } = surveyOf(lyre, watch.list(), [])
  watch.close()

  const here = lyre.peers().filter(mayBeUpdater)
  const absent = [
    ...nodes.filter(({ uuid }) => uuid === null),
    ...devices.filter(({ state }) => state === 'missing'),
  ].filter(({ name }) => !here.some((peer) => isOnMachine(name, peer.name)))
  for (const machine of new Set(absent.map(({ name }) => machineOf(name)))) {
    const why = `${machine} is missing, so any output of it is left out: see lyre status`
    // As in `lyre status`, a node without a state folder fails nothing, because it may be a laptop.
    const isNeeded = absent.some(
      ({ name, state }) => state === 'missing' && isOnMachine(name, machine),
    )
    if (isNeeded) visit.fail(why, machine)
    else visit.warn(sanitize(why))
  }
}

function placeOf({ group }: ProgramVisit): string {
  return group === undefined ? 'here' : `in the group ${group}`
}
