// Collects what is wrong in a network.

import {
  describeNoticers,
  isShared,
  sharedCausesOf,
} from '../../../protocol/status/shared-causes.ts'
import { wholeTextOf } from '../../../protocol/status/status.ts'
import { formatCompactAge } from '../../../src/base/durations.ts'
import type { RoleStatus } from '../../../src/libraries/leaders/types.ts'
import type { Overview } from '../../shared/operations.ts'
import type { ViewDevice, ViewModel, ViewNode, ViewProblem } from '../../shared/view-model.ts'
import { JOB_FAILED } from '../jobs/queue-problems.ts'
import { machineOf } from '../node-conditions.ts'
import { troubleOfFeed } from '../operations/feeds.tsx'
import { troubleOfRole, whyNoLeader } from '../operations/leader-roles.tsx'
import { rowsOf, type Topic } from '../operations/operations-state.ts'
import { counted, inOrder } from '../text-formatting.ts'

/** One line of the list. */
export interface Trouble {
  /** A note needs no attention. */
  readonly kind: 'bad' | 'warn' | 'note'
  /** The name of its node, its device or its leader role. */
  readonly who: string
  readonly text: string
  readonly node?: ViewNode | undefined
  /** The machine that it is about, if it has no node. */
  readonly machine?: ViewDevice | undefined
  /** Whether a program has reported it about this node or machine, with a code of its own. */
  readonly isAlarm?: true
  readonly beganAt?: number
  /** Whether it may have begun before `beganAt`. */
  readonly isAtLeast?: boolean
  /**
   * Whether the text is quoted from the node, instead of continuing a sentence that begins with its
   * name.
   */
  readonly isQuote?: boolean
  /** Whether this is a one-off loss at `beganAt`, not an ongoing problem. */
  readonly isPast?: boolean
  /** The id to send with the command `dismiss`, if the user can dismiss this problem. */
  readonly dismissal?: string | undefined
  /** The part of the Operate view that says more. */
  readonly topic?: Topic | undefined
  /** The map whose conflicts it reports. */
  readonly map?: string | undefined
}

/** The worst come first, and alarms before all. */
export function troublesOf(viewModel: ViewModel, overview: Overview | undefined): Trouble[] {
  // Only what is dead or missing has a dismissal.
  const rank = ({ kind, dismissal, isAlarm }: Trouble): number =>
    isAlarm ? -1 : 2 * ['bad', 'warn', 'note'].indexOf(kind) + Number(dismissal === undefined)
  return [
    ...viewModel.nodes.filter((node) => !isGoneWithDevice(viewModel, node)).flatMap(absenceOf),
    ...reportedTroubles(viewModel),
    ...seenTroubles(viewModel, overview),
  ].sort((one, other) => rank(one) - rank(other) || inOrder(one.who, other.who))
}

/** Such as `for 5 min`. Undefined if the beginning is unknown. */
export function durationOf(
  { beganAt, isPast, isAtLeast }: Trouble,
  now: number,
): string | undefined {
  if (beganAt === undefined) return undefined
  const age = formatCompactAge(now - beganAt)
  return isPast ? `${age} ago` : `for ${isAtLeast ? 'at least ' : ''}${age}`
}

function absenceOf(node: ViewNode): Trouble | [] {
  const { name: who, kind, condition, death } = node
  if (death !== undefined) {
    // As in `lyre status`, a program that stopped cleanly is only a note, not a fault.
    const text = death.hasLeft ? 'has stopped' : 'is gone, and did not say goodbye'
    return {
      kind: death.hasLeft ? 'note' : 'bad',
      who,
      node,
      text,
      beganAt: death.at,
      dismissal: node.id,
    }
  }
  // A silent browser is normal, because phones sleep often.
  if (kind === 'browser' || condition !== 'silent') return []
  return { kind: 'warn', who, node, text: 'does not answer' }
}

/** Lists the nodes that the server has never reached. absenceOf() covers those that it has met. */
function unreachableOf({ nodes, answers }: ViewModel): Trouble[] {
  const met = new Set(nodes.map(({ id }) => id))
  const text = 'is on the network, but the server cannot reach it, so this page lacks its data'
  return (answers?.missing ?? [])
    .filter(({ id }) => !met.has(id))
    .map(({ name }) => ({ kind: 'warn', who: name, text }))
}

/**
 * Whether a dead node is listed under its missing device, so that a machine that is off is one
 * problem. Not if both have the same name.
 */
function isGoneWithDevice(
  { missingDevices = [] }: ViewModel,
  { name, death, device }: ViewNode,
): boolean {
  return (
    death !== undefined &&
    name !== device?.name &&
    missingDevices.some(({ id }) => id === device?.id)
  )
}

function missingDevicesOf(viewModel: ViewModel): Trouble[] {
  const { nodes, crashes = [], missingDevices = [] } = viewModel
  const reported = new Set([
    ...nodes.flatMap(({ name, death }) => (death?.hasLeft === false ? name : [])),
    ...crashes.map(({ subject }) => subject),
  ])
  return missingDevices
    .filter(({ name }) => !reported.has(name))
    .map((machine) => {
      const { id, name, missedAt, wasSeen } = machine
      const gone = nodes.filter(
        (node) => node.device?.id === id && isGoneWithDevice(viewModel, node),
      )
      const names = gone.length === 0 ? '' : ` (${gone.map((node) => node.name).join(', ')})`
      const text = `is missing: check its power, its network and its programs${names}`
      const duration = { beganAt: missedAt, isAtLeast: !wasSeen }
      return { kind: 'bad', who: name, machine, text, ...duration, dismissal: id }
    })
}

/**
 * The problems, crashes and failed updates that the nodes report, and the devices and nodes that
 * are missing.
 */
export function reportedTroubles(viewModel: ViewModel): Trouble[] {
  const { nodes, statuses = [], crashes = [], failedUpdates = [] } = viewModel
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const about = (id: string): Pick<Trouble, 'node' | 'who'> => {
    const node = byId.get(id)
    return { node, who: node?.name ?? '' }
  }

  const troubles = [...missingDevicesOf(viewModel), ...unreachableOf(viewModel)]
  const alarms = new Map<string, Trouble>()
  for (const { node, problems, omittedCount } of statuses) {
    for (const problem of problems.filter((one) => !isShared(one))) {
      const alarm = alarmOf(problem, viewModel)
      const topic = problem.code === JOB_FAILED ? 'queues' : undefined
      const map = problem.code === 'map-conflict' ? problem.subject : undefined
      if (alarm) addAlarm(alarms, alarm)
      else troubles.push({ ...about(node), ...lineOf(problem), isQuote: true, topic, map })
    }
    const text = `has ${counted(omittedCount, 'more problem')}`
    if (omittedCount > 0) troubles.push({ ...about(node), kind: 'warn', text })
  }

  const reports = statuses.map(({ node, problems }) => ({ name: about(node).who, problems }))
  for (const cause of sharedCausesOf(reports)) {
    const { subject: who, text } = cause.problem
    const node = nodes.findLast(({ name }) => name === who)
    const line = { ...lineOf(cause.problem), text: `${text} (${describeNoticers(cause)})` }
    troubles.push({ ...line, who, node, isQuote: true })
  }

  for (const crash of crashes) {
    const { code, subject: who, text } = crash
    const node = nodes.findLast(({ name }) => name === who)
    const dismissal = code === 'peer-missing' ? who : undefined
    const rest = text.startsWith(`${who} `) ? text.slice(who.length + 1) : text
    troubles.push({ ...lineOf(crash), who, node, dismissal, text: rest })
  }

  const problemsOf = new Map(statuses.map(({ node, problems }) => [node, problems]))
  for (const { node, id, name, reason, at } of failedUpdates) {
    const version = id.slice(0, 8)
    if (problemsOf.get(node)?.some((problem) => problem.version === version)) continue
    const text = `failed to update ${name} to version ${version}${reason && `: ${reason}`}`
    troubles.push({ ...about(node), kind: 'bad', text, beganAt: at, topic: 'offers' })
  }

  for (const alarm of lastAlarmsOf(viewModel))
    if (!alarms.has(keyOf(alarm)))
      alarms.set(keyOf(alarm), { ...alarm, text: `${alarm.text} (last report)` })

  return [...alarms.values(), ...troubles]
}

/** An alarm is red whatever its severity, which only decides whether commands fail. */
function alarmOf(problem: ViewProblem, viewModel: ViewModel): Trouble | undefined {
  const { subject: who, text, beganAt, hasOwnCode } = problem
  if (!hasOwnCode || who === '') return undefined

  const { nodes, alarmSubjects = [] } = viewModel
  const node = nodes.findLast(
    ({ name, condition, death }) => name === who && (condition !== 'gone' || death),
  )
  const subject = alarmSubjects.find(({ name }) => name === who)
  if (node === undefined && subject === undefined) return undefined
  const place = node ? { node } : { machine: subject?.machine }
  return { kind: 'bad', isAlarm: true, who, ...place, text, beganAt, isQuote: true }
}

/**
 * A dead node cannot end its alarms. They stay on its own card, and on that of another dead node.
 * The card of a running one shows how things are now.
 */
function lastAlarmsOf(viewModel: ViewModel): Trouble[] {
  const { nodes, lastReports = [] } = viewModel
  const cardOf = (node: ViewNode | undefined): string | undefined =>
    node && (machineOf(node)?.id ?? node.id)
  const running = new Set(nodes.filter(({ condition }) => condition !== 'gone').map(cardOf))

  return lastReports.flatMap(({ node, problems }) => {
    const own = cardOf(nodes.find(({ id }) => id === node))
    return problems
      .flatMap((problem) => alarmOf(problem, viewModel) ?? [])
      .filter(({ node, machine }) => {
        const card = machine?.id ?? cardOf(node)
        return card === own || !running.has(card)
      })
  })
}

function keyOf({ who, text }: Trouble): string {
  return JSON.stringify([who, text])
}

/** Copies of a program on several machines report the same. The oldest report stands for all. */
function addAlarm(alarms: Map<string, Trouble>, alarm: Trouble): void {
  const key = keyOf(alarm)
  if (!(Number(alarms.get(key)?.beganAt) <= Number(alarm.beganAt))) alarms.set(key, alarm)
}

function lineOf({
  severity,
  subject,
  text,
  count,
  beganAt,
}: ViewProblem): Pick<Trouble, 'kind' | 'text' | 'beganAt' | 'isPast'> {
  const kind = severity === 'problem' ? 'bad' : 'warn'
  return { kind, beganAt, text: wholeTextOf({ subject, text }), isPast: count !== null }
}

/**
 * Problems of leader roles and feeds that the server detects itself. They are listed only for nodes
 * whose status is unknown.
 */
function seenTroubles(
  { nodes, statuses = [] }: ViewModel,
  overview: Overview | undefined,
): Trouble[] {
  if (overview?.isEarly !== false) return []

  const problems = statuses.flatMap(({ problems }) => problems)
  const nonReporting = new Set(
    statuses.flatMap(({ node, state }) => (state === 'unknown' ? node : [])),
  )
  const hasNonReportingMember = ({ voters, contenders }: RoleStatus): boolean =>
    nodes.some(
      ({ id, name }) =>
        nonReporting.has(id) &&
        (contenders.includes(name) || (voters !== 'none' && voters.includes(name))),
    )
  const isReported = (name: string, kind: Trouble['kind']): boolean =>
    problems.some(
      ({ subject, severity }) => subject === name && (severity === 'problem' || kind === 'warn'),
    )

  const troubles: Trouble[] = []
  for (const row of rowsOf(overview.roles)) {
    const { role: who, leader, missing } = row
    const kind = troubleOfRole(row)
    if (kind === undefined || !hasNonReportingMember(row) || isReported(who, kind)) continue

    const weakness =
      missing.length > 0
        ? `lacks the vote of ${missing.join(', ')}`
        : 'has nodes with different voters or leases'
    troubles.push({
      kind,
      who,
      topic: 'roles',
      text: leader ? weakness : `has no leader. ${whyNoLeader(row)}`,
    })
  }

  for (const row of rowsOf(overview.feeds)) {
    if (troubleOfFeed(row) !== 'bad' || !nonReporting.has(row.uuid) || isReported(row.name, 'bad'))
      continue
    const node = nodes.find(({ id }) => id === row.uuid)
    const text = `will soon delete unread entries of the feed ${row.name}, which is nearly full`
    troubles.push({ kind: 'bad', who: row.node, node, text, topic: 'feeds' })
  }

  return troubles
}
