// The one way in which `status`, `deploy` and `install` look at running machines, and wait for
// them.

import type { Lyre, PeerStatus } from '../../index.ts'
import { findInstallations, type Installation } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import { isPassiveVisitor, isVisitor } from '../../visitors/visitor-headers.ts'
import { listingOf } from '../common/device-listing.ts'
import { machineSecretsOf } from '../plan/wanted.ts'
import { type NodeSearch, searchNodes } from '../survey/node-search.ts'
import { surveyOf } from '../survey/node-summary.ts'
import { assess } from '../verdict/assess.ts'
import { type Finding, thereBefore } from '../verdict/findings.ts'
import { Owners } from '../verdict/owners.ts'
import type { Expected, Sight } from '../verdict/sight.ts'
import { type Command, consequenceOf, judge, patienceOf, type Verdict } from '../verdict/table.ts'
import type { Mesh } from './operator.ts'
import type { SecretRecord } from './secret-record.ts'

const POLL_MS = 500
/** After an update, a machine has this time to scan its code, and to announce what it has now. */
const SHORT_MS = 5_000

/** What a command looks for. */
export interface Subject extends Expected {
  readonly group: string
  readonly app: string
  readonly record?: SecretRecord | undefined
}

/** What the network has answered. */
export interface Answers {
  readonly statuses: readonly PeerStatus[]
  readonly search: NodeSearch
  readonly installations: readonly Installation[]
}

interface Limits {
  /** The names or uuids of nodes that have to be here. */
  readonly expect?: readonly string[]
  /** The devices and roles that may be away. */
  readonly optional?: readonly string[]
}

/** How a command waits for its verdict. */
export interface Wait {
  readonly command: Command
  /** The findings of its first look. */
  readonly before: readonly Finding[]
  /** The time of the patience `long`. */
  readonly longMs: number
  /** Called once, if the command has to wait for a program to recover. */
  readonly onWait?: () => void
}

/** The verdict of the last look. */
export interface FinalVerdict extends Verdict {
  /** Problems that held up the command, and then ended. Some only expire, and come back later. */
  readonly cleared: readonly Finding[]
  /** The findings that fail `lyre status`, but not this command. */
  readonly tolerated: readonly Finding[]
}

export function subjectOf(project: Project, record?: SecretRecord): Subject {
  return { project, group: project.group, app: project.name, record }
}

export function sightOf(
  lyre: Lyre,
  subject: Partial<Subject>,
  { statuses, search, installations }: Answers,
  { expect = [], optional = [] }: Limits = {},
): Sight {
  const { project, group, record } = subject
  const listing = listingOf(lyre)
  const peers = statuses.map(({ peer }) => peer)
  const owners = new Owners(subject, { peers, installations })

  // A project does not need other devices, such as a CI runner.
  const others = (project ? (listing?.devices ?? []) : [])
    .map(({ name }) => name)
    .filter((name) => !project?.machines.some((machine) => machine.name === name))
  const current = statuses.map((status) => withoutEndedLoops(status, peers, owners, installations))
  const survey = surveyOf(lyre, current, expect, [...optional, ...others], search)

  const members = group === undefined ? [] : lyre.peersInGroup(group)
  const isRollingOut = members.some((peer) => isVisitor(peer) && !isPassiveVisitor(peer))
  const secrets = record?.compare(machineSecretsOf(project?.machines ?? []), installations) ?? {
    changed: [],
    unconfirmed: [],
  }
  return { survey, peers, installations, listing, isRollingOut, secrets }
}

/**
 * Peers report a crash loop for minutes after its last crash. Only the updater knows that a new
 * version has ended it.
 */
function withoutEndedLoops(
  status: PeerStatus,
  peers: Sight['peers'],
  owners: Owners,
  installations: readonly Installation[],
): PeerStatus {
  const isMended = (name: string): boolean => {
    const node = peers.find((peer) => peer.name === name)
    const machine = node && !owners.isUpdater(node) ? owners.machineOf(node) : undefined
    const { runs = [] } = installations.find(({ peer }) => peer.name === machine) ?? {}
    return (
      runs.some(({ crashes }) => crashes.length > 0) &&
      runs.every(({ state }) => state === 'steady')
    )
  }
  const problems = status.problems.filter(
    ({ code, subject }) => code !== 'peer-restarting' || !isMended(subject),
  )
  return { ...status, problems }
}

/**
 * Asks all nodes again, because a status is as old as its last change.
 * @param timeoutMs how long to wait for their answers.
 */
export async function lookAtFleet(
  { lyre, signal }: Mesh,
  subject: Subject,
  timeoutMs?: number,
): Promise<Sight> {
  const watch = lyre.watchStatus()
  try {
    const [search, { items }] = await Promise.all([
      searchNodes(lyre, { signal, timeoutMs }),
      findInstallations(lyre, subject.group, subject.app, { signal, timeoutMs }),
    ])
    return sightOf(lyre, subject, { statuses: watch.list(), search, installations: items })
  } finally {
    watch.close()
  }
}

/** Looks until nothing fails, or a failure has outlasted its patience. */
export async function awaitVerdict(
  mesh: Mesh,
  subject: Subject,
  wait: Wait,
): Promise<FinalVerdict> {
  const { command, before, longMs } = wait
  const limits = { none: 0, short: Math.min(SHORT_MS, longMs), long: longMs }
  const begunAt = mesh.network.now
  /** The failures at the time when the wait became a long one. */
  let lasting: readonly Finding[] | undefined

  for (;;) {
    // Each look is short, so that a silent node does not hide the crash of another.
    const sight = await lookAtFleet(mesh, subject, SHORT_MS)
    const findings = assess(subject, sight)
    const verdict = judge(findings, command, before)
    const hasLasted = (one: Finding): boolean =>
      mesh.network.now - begunAt >= limits[patienceOf(one)]
    const late = verdict.warnings.filter((one) => consequenceOf(one, command) === 'late')
    const awaited = [...verdict.failures, ...late.filter((one) => !hasLasted(one))]
    if (awaited.length === 0 || verdict.failures.some(hasLasted)) {
      const remaining = thereBefore(lasting ?? [], findings)
      const cleared = (lasting ?? []).filter((one) => 'problem' in one && !remaining.includes(one))
      const { failures } = judge(findings, 'status')
      const tolerated = failures.filter((one) => !verdict.failures.includes(one))
      return { ...verdict, cleared, tolerated }
    }

    if (lasting === undefined && mesh.network.now - begunAt >= limits.short) {
      lasting = verdict.failures
      wait.onWait?.()
    }
    await mesh.pause(POLL_MS)
  }
}
