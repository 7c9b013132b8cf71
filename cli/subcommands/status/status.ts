// `lyre status`: what is wrong in the whole installation, in one table and in the exit code.

import { withMore } from '../../../protocol/base/short-lists.ts'
import {
  describeNoticers,
  isShared as isSharedProblem,
  type SharedCause,
} from '../../../protocol/status/shared-causes.ts'
import { formatCompactAge } from '../../../src/base/durations.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { listingOf } from '../../../src/fleet/common/device-listing.ts'
import { addressOf } from '../../../src/fleet/common/program-nodes.ts'
import { sightOf, subjectOf } from '../../../src/fleet/laptop/fleet-look.ts'
import { findMachines } from '../../../src/fleet/laptop/installed-machines.ts'
import { SecretRecord } from '../../../src/fleet/laptop/secret-record.ts'
import type { DeviceRow } from '../../../src/fleet/survey/device-presence.ts'
import {
  findDuplicateServers,
  withDuplicateServers,
} from '../../../src/fleet/survey/duplicate-servers.ts'
import {
  isUnconnected,
  type NodeSearch,
  searchNodes,
} from '../../../src/fleet/survey/node-search.ts'
import type { Row, Survey } from '../../../src/fleet/survey/node-summary.ts'
import {
  findingsOf,
  type Peer,
  type Problem,
  type StatusWatch,
  UsageError,
} from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { FIREWALL_ADVICE } from '../../../src/visitors/incomplete-results.ts'
import {
  type NodeSettings,
  parseText,
  type WaitSettings,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { commaSeparated } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'
import { describeMissingKey } from '../devices/joining.ts'
import { describeRights } from '../devices/project-rules.ts'
import {
  absenceWarnings,
  describeMachines,
  judgeStatus,
  type ProjectSurvey,
} from './project-survey.ts'

/** The flags of `lyre status`. */
interface StatusSettings extends NodeSettings, WaitSettings {
  readonly dev?: true
  readonly expect?: readonly string[]
  /** Devices and roles that may be missing. */
  readonly optional?: readonly string[]
  /** Show each change until a signal arrives. */
  readonly watch?: true
  /** Acknowledge the reports of lost data, which clears them. */
  readonly acknowledge?: true
  /**
   * The value of --wait, only if the user gave it. Otherwise the search may take as long as a slow
   * network needs.
   */
  readonly searchMs?: number
}

const ENDED_ADVICE =
  'other nodes of its machine answer, so its program has probably ended: see why with lyre output'
const WAIT_MS = 4_000
const POLL_MS = 100
const WATCH_MS = 1_000
const NAME_LENGTH_MAX = 40
const HEADS = ['NODE', 'DEVICE', 'LYRE', 'UP', 'VERSION', 'STATE']
const WORDS: Readonly<Partial<Record<Row['state'], string>>> = {
  ok: 'ok',
  missing: 'missing',
  pending: 'no answer',
  unknown: 'unknown: a Zyre node',
}

/** Declares the flags and the action of `lyre status`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .option(
      '--expect <peers>',
      'fail if one of these names or uuids is not here: pi1,pi2',
      commaSeparated(parseText),
    )
    .option(
      '--optional <devices>',
      'listed devices, or their roles, that may be missing: tablet,guest',
      commaSeparated(parseText),
    )
    .option('--acknowledge', 'show the table, and then end the reports of lost data in it')
    .option('--watch', 'show the table again after each change, until Ctrl-C')

  // Save the typed --wait before withWait() fills in its default.
  subcommand.hook(
    'preAction',
    () => void subcommand.setOptionValue('searchMs', subcommand.getOptionValue('wait')),
  )
  withWait(subcommand, 'how long to wait for missing nodes and answers', { ms: WAIT_MS })

  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
The exit code is 0 if all is well. It is 1 if a node has a problem or is
missing, or if the answer may be incomplete. Warnings and unknown nodes fail
nothing.

With lyre.jsonc, its machines have to be here, have its settings, and run the
same code. Other devices may be away.

Without that file, each listed device except the owners has to be here. Once the
list is enforced, --expect takes only names and whole uuids.

Examples:
  lyre status
  lyre status --expect bed-1,bed-2,pump
  lyre status --json | jq ".nodes[].problems[]"`,
  )
  subcommand.setAction(showStatus)
}

function showStatus(settings: StatusSettings, io: ProcessIo): Promise<number> {
  // The machines of `lyre dev` have no installation to compare with the file.
  const project = settings.dev ? undefined : projectOf(settings, io)
  // Without a key, no machine can be seen, so none is called missing.
  const compared = project && describeMissingKey(project, settings) ? undefined : project

  return visit(settings, io, async (visit) => {
    const { lyre, network, pause } = visit
    const { expect = [], optional = [], wait, searchMs: timeoutMs } = settings
    const watch = lyre.watchStatus()
    const isFinal = ({ doubts, nodes, devices = [] }: Survey) =>
      doubts.length === 0 &&
      !devices.some(isMissing) &&
      !nodes.some(({ uuid, name }) => uuid === null && expect.includes(name))
    if (optional.length > 0 && listingOf(lyre) === undefined) {
      throw new UsageError('--optional needs a list of devices, and this machine has no device key')
    }

    await lyre.start({ signal: visit.signal })
    const endAt = network.now + wait
    const search = () => searchNodes(lyre, { signal: visit.signal, timeoutMs })
    let synced = await search()
    const findInstalled = async () =>
      project ? await findMachines(visit, project, endAt - network.now, timeoutMs) : []
    let installations = await findInstalled()

    const { variables } = io
    const record =
      compared && new SecretRecord(compared, { ...visit, variables, key: settings.key })
    const subject = project ? subjectOf(project, record) : {}
    const takeSurvey = (): ProjectSurvey => {
      const statuses = withDuplicateServers(lyre, watch.list())
      const answers = { statuses, search: synced, installations }
      const survey = judgeStatus(project, sightOf(lyre, subject, answers, { expect, optional }))
      return project ? { ...survey, rights: describeRights(lyre, project, settings) } : survey
    }

    while (!isFinal(takeSurvey()) && network.now < endAt) await pause(POLL_MS)
    await findDuplicateServers(lyre, { signal: visit.signal, timeoutMs: wait })
    let survey = takeSurvey()

    const known = survey.devices?.flatMap(({ name, roles }) => [name, ...roles]) ?? []
    for (const word of optional.filter((one) => !known.includes(one)))
      visit.warn(`--optional names ${sanitize(word)}, but no device has that name or role`)
    if (survey.nodes.some(({ name, uuid }) => uuid === null && name.includes('*')))
      visit.warn(
        '--expect takes no pattern, because that cannot say who is missing: list the names',
      )

    show(visit, survey, compared)
    showDoubts(visit, survey, synced, wait)
    for (const text of project ? absenceWarnings(project, survey, optional) : [])
      visit.warn(sanitize(text))
    for (const text of record?.warnings ?? []) visit.warn(sanitize(text))
    if (settings.acknowledge) {
      if (!(await acknowledge(visit, watch, wait))) return 1
      survey = takeSurvey()
    }

    while (settings.watch) {
      await pause(WATCH_MS).catch(() => {})
      if (!synced.isComplete) synced = await search().catch(() => synced)
      installations = await findInstalled().catch(() => installations)
      if (visit.signal.aborted) return 0

      const before = survey
      survey = takeSurvey()
      if (fingerprintOf(survey) === fingerprintOf(before)) continue
      visit.print('')
      show(visit, survey, compared)
      showDoubts(visit, survey, synced, wait)
      await visit.output.ready()
    }

    return survey.isWell ? 0 : 1
  })
}

/** @returns whether no node reports a loss any more. */
async function acknowledge(visit: Visit, watch: StatusWatch, waitMs: number): Promise<boolean> {
  const { network, pause, print, printError } = visit
  const nodesWithLosses = (): string[] =>
    watch
      .list()
      .filter(({ problems }) => problems.some(({ count }) => count !== null))
      .map(({ peer }) => sanitize(peer.name))
  const before = nodesWithLosses()
  watch.acknowledge()
  const endAt = network.now + waitMs
  while (nodesWithLosses().length > 0 && network.now < endAt) await pause(POLL_MS)
  const left = nodesWithLosses()
  const done = before.filter((name) => !nodesWithLosses().includes(name))
  if (before.length === 0) print('No node reports a loss.')
  if (done.length > 0) print(`Acknowledged the losses of ${done.join(', ')}.`)
  if (left.length === 0) return true
  printError(`the losses of ${left.join(', ')} are still reported`, [
    'a node keeps them if it has lost more meanwhile',
    'with an enforced list of devices, only an owner can acknowledge them',
  ])
  return false
}

function show({ lyre, print, printJson }: Visit, survey: ProjectSurvey, project?: Project): void {
  const { nodes, causes, devices, doubts } = survey
  printJson({ reply: 'status', ...survey })

  // Do not split the table by width: the terminal wraps the long texts of its last column.
  const layout = { widthMax: Number.POSITIVE_INFINITY }
  const hasHeard = nodes.some(({ uuid }) => uuid !== null)
  const missing = lyre.peers().length > 0 ? (devices ?? []).filter(isMissing) : []
  const isCutOff = findingsOf(lyre.diagnostics()).some(({ code }) => code === 'only-local-peers')
  const isCertain = hasHeard && !isCutOff && doubts.length === 0

  // Fold the missing nodes of an offline device into one row. A single missing node keeps its own
  // row, which has more detail.
  const goneWith = ({ id }: DeviceRow): Row[] =>
    nodes.filter(({ state, device }) => state === 'missing' && device?.id === id)
  const off = missing.filter((row) => goneWith(row).length !== 1)
  const folded = new Set(off.flatMap(goneWith))

  // A machine of the project file gets its advice below the table.
  const isInFile = (row: DeviceRow) => project?.machines.some(({ name }) => name === row.name)
  const lines = [
    ...nodes.filter((row) => !folded.has(row)).flatMap(linesOf),
    ...off.map((row) => lineOfMissing(row, goneWith(row), isCertain && !isInFile(row))),
    ...causes.map(lineOfCause),
  ]
  const shown = (cells: readonly string[]) =>
    cells.filter((_, index) => devices !== undefined || HEADS[index] !== 'DEVICE')
  if (lines.length > 0) print(tableOf(shown(HEADS), lines.map(shown), layout))

  if (project) for (const line of describeMachines(project, survey)) print(sanitize(line))
  for (const line of survey.rights ?? []) print(sanitize(line))
}

function showDoubts(
  { lyre, warn }: Visit,
  { doubts, nodes }: Survey,
  { missing, leftOut = [] }: NodeSearch,
  waitMs: number,
): void {
  const isAbsent = ({ uuid }: { readonly uuid: string }): boolean => lyre.peer(uuid) === undefined
  const addresses = lyre.peers().map(addressOf)
  const adviceFor = (nodes: readonly Pick<Peer, 'endpoint'>[]): string =>
    nodes.every((node) => addresses.includes(addressOf(node))) ? ENDED_ADVICE : FIREWALL_ADVICE
  const unconnected = leftOut.filter(isAbsent)
  const names = unconnected.map(({ name, endpoint }) => sanitize(name || endpoint))
  if (names.length > 0) warn(`left out ${listNames(names)}: ${adviceFor(unconnected)}`)
  if (doubts.length === 0) return

  // A blocked program accepts no connection, and the table already says what to do about it.
  const reports = nodes.flatMap(({ problems }) => problems)
  const blocked = missing.filter(({ name }) =>
    reports.some(({ code, subject }) => code === 'program-blocked' && subject === name),
  )
  const unmet = [...missing, ...lyre.diagnostics().peers]
    .filter(isAbsent)
    .filter(({ uuid }) => !blocked.some((peer) => peer.uuid === uuid))
  const hints: string[] = []
  if (lyre.peers().length === 0) hints.push(...hintsOfSearch(lyre))
  else if (unmet.some(isUnconnected)) hints.push(adviceFor(unmet.filter(isUnconnected)))
  else if (waitMs < 30_000 && blocked.length === 0) hints.push('give it more time: --wait 30s')
  warn([`this may be incomplete: ${sanitize(doubts.join('; '))}`, ...hints].join('\n  '))
}

/** The parts of a survey whose change makes --watch print a new table. Times are left out. */
function fingerprintOf({
  nodes,
  devices,
  machines,
  rights,
  code,
  hasDifferentCode,
  warnings,
}: ProjectSurvey): string {
  return JSON.stringify([
    rights,
    code,
    hasDifferentCode,
    warnings,
    machines,
    devices?.filter(isMissing),
    nodes.map(({ name, uuid, device, state, version, problems }) => [
      ...[name, uuid, device?.name, state, version],
      problems.map(({ code, subject, severity, count, text }) => [
        ...[code, subject, severity, count],
        text,
      ]),
    ]),
  ])
}

function isMissing({ state }: DeviceRow): boolean {
  return state === 'missing'
}

/** @param isCertain whether this machine hears the network, and all nodes in it have answered. */
function lineOfMissing({ name }: DeviceRow, nodes: readonly Row[], isCertain: boolean): string[] {
  const advice = isCertain
    ? `. For a new SD card or machine: lyre pair --as ${name} --replace. If it is gone for good: lyre revoke ${name}`
    : ''
  const names = nodes.length === 0 ? '' : ` (${nodes.map((row) => row.name).join(', ')})`
  const text = `missing: no node of this device is here${names}${advice}`
  return ['-', sanitize(name, NAME_LENGTH_MAX), '-', '-', '-', sanitize(text)]
}

function lineOfCause(cause: SharedCause<Problem>): string[] {
  const { problem } = cause
  const text = `${describe({ ...problem, subject: '' })}, ${sanitize(describeNoticers(cause))}`
  return [sanitize(problem.subject, NAME_LENGTH_MAX), '-', '-', '-', '-', text]
}

function linesOf(row: Row): string[][] {
  const { name, device, state, uptimeMs, version, lyreVersion, problems, omittedCount } = row
  const descriptions = problems.filter((problem) => !isSharedProblem(problem)).map(describe)
  const isSound =
    descriptions.length + omittedCount === 0 && (state === 'warning' || state === 'problem')
  const word = WORDS[isSound ? 'ok' : state]
  const lines = descriptions.map((line) => (state === 'missing' ? `missing: ${line}` : line))
  const states = [
    ...(word === undefined || (state === 'missing' && descriptions.length > 0) ? [] : [word]),
    ...withMore(lines, omittedCount),
  ]
  const up = uptimeMs === null ? '-' : formatCompactAge(uptimeMs)
  const node = [name, device?.name ?? '-', lyreVersion ?? '-', up, version ?? '-'].map((cell) =>
    sanitize(cell, NAME_LENGTH_MAX),
  )
  return states.map((line, index) => [...(index === 0 ? node : node.map(() => '')), line])
}

function describe({ code, subject, text, severity, ageMs, count }: Problem): string {
  const about = subject === '' || wordsOf(text).includes(wordsOf(subject)) ? '' : `${subject}: `
  const age = count === null ? `for ${formatCompactAge(ageMs)}` : `${formatCompactAge(ageMs)} ago`
  const line = sanitize(`${about}${text} (${age}) [${code}]`.replaceAll('\n', ' '))
  return severity === 'warning' ? `warning: ${line}` : line
}

/** Puts spaces around the words, for whole-word matching: `2` must not be found in `I2C`. */
function wordsOf(text: string): string {
  return ` ${text.replace(/[\s:,;]+/g, ' ')} `
}
