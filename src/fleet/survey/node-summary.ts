// Combines the status replies of all peers: a row for each node, including missing ones, and
// whether the result is complete.

import { listFirst } from '../../../protocol/base/short-lists.ts'
import { type SharedCause, sharedCausesOf } from '../../../protocol/status/shared-causes.ts'
import { isExpectedAs } from '../../base/peer-words.ts'
import { compareTexts, sorted } from '../../base/sort-order.ts'
import { pluralize } from '../../base/wording.ts'
import type { Device, Lyre, Peer, PeerStatus, Problem } from '../../index.ts'
import { isNameless, isPerson, isTab, isVisitor } from '../../visitors/visitor-headers.ts'
import { listingOf } from '../common/device-listing.ts'
import { type DeviceRow, deviceOfName, deviceRowsOf } from './device-presence.ts'
import type { NodeSearch } from './node-search.ts'

/** One node. */
export interface Row {
  readonly name: string
  /** Null if it is missing. */
  readonly uuid: string | null
  /** For a missing node: the device that should run it, according to the device list. */
  readonly device?: Device
  /** `unknown`: it does not support status reports. `pending`: it has not answered. */
  readonly state: 'ok' | 'warning' | 'problem' | 'missing' | 'pending' | 'unknown'
  readonly uptimeMs: number | null
  readonly version: string | null
  readonly lyreVersion: string | null
  readonly problems: readonly Problem[]
  readonly omittedCount: number
}

/** The status of the whole installation. */
export interface Survey {
  /** Why nodes or their problems may be missing. Empty if the answer is complete. */
  readonly doubts: readonly string[]
  readonly nodes: readonly Row[]
  /** The problems in `nodes` that have a shared external cause, each listed once. */
  readonly causes: readonly SharedCause<Problem>[]
  /** All listed devices, if this machine has a list. */
  readonly devices?: readonly DeviceRow[]
}

const ABSENT = { uuid: null, uptimeMs: null, version: null, lyreVersion: null, omittedCount: 0 }
/** The states of a node that was discovered, but has not entered yet. */
const APPROACHING: readonly string[] = ['discovered', 'dialling', 'greeted']
const NAMES_MAX = 5

/**
 * @param expected the names or uuids of nodes that must be online.
 * @param optional the devices and roles that may be offline.
 */
export function surveyOf(
  lyre: Lyre,
  all: readonly PeerStatus[],
  expected: readonly string[],
  optional: readonly string[] = [],
  synced: NodeSearch = { isComplete: true, missing: [] },
): Survey {
  const listing = listingOf(lyre)
  const nodesHere = all.map(({ peer }) => peer).filter((peer) => !isTab(peer))
  const programs = nodesHere.filter((peer) => peer.state === 'entered' && !isVisitor(peer))
  const here = new Set(programs.map(({ name }) => name))

  // All peers report the same crash, so show it once, in the row of the crashed node.
  const isAboutOther = ({ code, subject }: Problem) =>
    code === 'peer-restarting' || (code === 'peer-missing' && !here.has(subject))
  const reported = [...all.flatMap(({ problems }) => problems), ...lyre.problems()].filter(
    isAboutOther,
  )
  const crashes = [...new Map(reported.map((one) => [`${one.code} ${one.subject}`, one])).values()]

  const isLoopHere = ({ code, subject }: Problem) =>
    code === 'peer-restarting' && nodesHere.some(({ name }) => name === subject)
  const reports = withoutBlocked(
    crashes.filter((crash) => !isLoopHere(crash)),
    all,
  )
  const loopsOf = (peer: Peer) =>
    crashes.filter((crash) => isLoopHere(crash) && crash.subject === peer.name && !isTab(peer))

  const unseen = expected.filter(
    (word) => !nodesHere.some((peer) => isExpectedAs(peer, word, listing?.isEnforced)),
  )
  const absent = [...new Set([...unseen, ...reports.map(({ subject }) => subject)])].map(
    (name): Row => {
      const problems = reports.filter(({ subject }) => subject === name)
      const isNeeded = unseen.includes(name) || problems.some(isSevere)
      const device = listing && deviceOfName(listing, name)
      const state = isNeeded ? 'missing' : 'warning'
      return { name, ...ABSENT, ...(device && { device }), state, problems }
    },
  )

  const isMissed = (peer: Peer) =>
    peer.state !== 'entered' && reports.some(({ subject }) => subject === peer.name)
  const present = all
    .filter((status) => !isMissed(status.peer) && !isAsleep(status))
    .map((status) => ({
      ...status,
      problems: [...loopsOf(status.peer), ...status.problems.filter((one) => !isAboutOther(one))],
    }))
    .filter(({ peer, problems }) => !isVisitor(peer) || !isNameless(peer) || problems.length > 0)
    .map(rowOf)

  const nodes = [...present, ...absent].sort(
    (one, other) =>
      compareTexts(one.name, other.name) || compareTexts(one.uuid ?? '', other.uuid ?? ''),
  )
  const doubts = doubtsOf(lyre, all, synced)
  const devices = listing && deviceRowsOf(lyre, listing, optional)
  return { doubts, nodes, causes: sharedCausesOf(nodes), ...(devices && { devices }) }
}

/**
 * Peers can only guess why a node is silent, so the report of its machine's updater replaces
 * theirs. Reports about nodes with one name stay if more of them are missing than blocked.
 */
function withoutBlocked(reports: readonly Problem[], all: readonly PeerStatus[]): Problem[] {
  const nameOf = ({ peerName, subject }: Problem): string => peerName ?? subject
  const problems = all.flatMap((status) => status.problems)
  return reports.filter((report) => {
    const count = (among: readonly Problem[], code: string): number =>
      among.filter((one) => one.code === code && nameOf(one) === nameOf(report)).length
    return (
      report.code !== 'peer-missing' ||
      count(reports, 'peer-missing') > count(problems, 'program-blocked')
    )
  })
}

function isUnanswered({ peer, state }: PeerStatus): boolean {
  return state === 'pending' || peer.state !== 'entered'
}

/** A person may close the laptop at any time, which says nothing about the installation. */
function isAsleep(status: PeerStatus): boolean {
  return isPerson(status.peer) && isUnanswered(status)
}

function isSevere({ severity }: Problem): boolean {
  return severity === 'problem'
}

function rowOf({
  peer,
  state,
  uptimeMs,
  version,
  lyreVersion,
  problems,
  omittedCount,
}: PeerStatus): Row {
  const worst = problems.length === 0 || problems.some(isSevere) ? 'problem' : 'warning'
  const known = problems.length + omittedCount === 0 ? 'ok' : worst
  const { name, uuid, device } = peer
  const isSilent = peer.state !== 'entered'
  const shown = isSilent ? 'pending' : state === 'known' || problems.length > 0 ? known : state

  return {
    name,
    uuid,
    ...(device && { device }),
    state: shown,
    uptimeMs,
    version,
    lyreVersion,
    problems,
    omittedCount,
  }
}

function doubtsOf(
  lyre: Lyre,
  all: readonly PeerStatus[],
  { isComplete, missing, leftOut = [] }: NodeSearch,
): string[] {
  if (all.length + missing.length === 0) return ['no peer has answered']

  const doubts = isComplete || missing.length > 0 ? [] : ['the search for nodes did not end']
  const pending = all.filter((status) => isUnanswered(status) && !isAsleep(status))
  const absent = missing.filter(({ uuid }) => !all.some(({ peer }) => peer.uuid === uuid))
  const silent = [...pending.map(({ peer }) => peer), ...absent]
  if (silent.length > 0) doubts.push(`no answer from ${listOf(silent.map(({ name }) => name))}`)
  if (all.length === 0) return doubts

  const explained = [...absent, ...leftOut]
  const unmet = lyre
    .diagnostics()
    .peers.filter(({ state, source }) => APPROACHING.includes(state) && source !== 'gossip')
    .filter(({ uuid }) => !explained.some((peer) => peer.uuid === uuid))
    // A node that the device list refuses is not a member, so it does not count as missing.
    .filter(({ unreachableCode }) => unreachableCode !== 'list-refused')
  if (unmet.length > 0)
    doubts.push(`no contact yet with ${listOf(unmet.map(({ endpoint }) => endpoint))}`)

  // Also compare peer counts, because member lists do not apply to nodes behind a gateway.
  const widest = all.reduce((one, other) => (other.peerCount > one.peerCount ? other : one))
  const moreCount = widest.peerCount + 1 - all.length
  if (moreCount > unmet.length + explained.length) {
    doubts.push(
      `${widest.peer.name} sees ${pluralize(moreCount, 'more node')}, perhaps on its own machine with interface: '127.0.0.1'`,
    )
  }

  return doubts
}

function listOf(names: readonly string[]): string {
  return listFirst(sorted(names), NAMES_MAX)
}
