// Describes the result of a workload's run, in words and as JSON.

import type { Finding } from '../../../sim/checker/findings.ts'
import type { Airtime } from '../../../sim/index.ts'
import { describePlan, type Verdict } from '../../../sim/runs/run.ts'
import {
  type Outcome as AnyOutcome,
  endingOf,
  failureOf,
  type ShrunkRun,
  scheduleOf,
} from '../../../sim/sweeps/outcome.ts'
import {
  describeShrinking,
  faultLines,
  figure,
  formatAsSeconds,
  indent,
} from '../../../sim/sweeps/result-formatting.ts'
import type { AnyVerdict } from '../../../sim/sweeps/thread-messages.ts'
import { wifiLine } from '../../../sim/sweeps/wifi-flag.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { formatSeconds } from '../../terminal/durations.ts'
import type { PlannedRun } from './settings.ts'
import { NO_PROOF } from './test-subject.ts'

type Outcome = AnyOutcome<Verdict>

/** Longer chains of causes are cut. */
const CHAIN_LENGTH_MAX = 30
const SEEN_LENGTH_MAX = 4_000

/** Describes the result of a run. */
export function describeOutcome(
  run: PlannedRun,
  outcome: Outcome,
  repro: string | undefined,
): string {
  const { replay, plan } = run
  if (outcome.type === 'died') return `DIED  ${outcome.reason}\n  replay  ${replay}`
  if (outcome.type === 'interrupted') {
    const { progress, wallMs } = outcome
    const at = `${instant(progress?.virtualMs ?? 0)} of ${instant(plan.ms, { withMs: false })}`
    return `INTERRUPTED  at ${at}, after ${formatSeconds(wallMs / 1_000)}\n  no fault was found until then\n  replay  ${replay}`
  }

  const { verdict, twin } = outcome
  const lines: string[] = []
  if (endingOf(outcome) === 'nondeterministic') {
    lines.push('NOT DETERMINISTIC  two runs of the same seed differ')
    lines.push(...[verdict, twin ?? verdict].map((one) => `  ${one.digest}  ${endOf(one)}`))
    lines.push(`  replay  ${replay} --twice`)
    return lines.join('\n')
  }

  lines.push(...(verdict.finding === undefined ? [] : findingLines(verdict.finding)))
  if (verdict.verdict === 'failed') {
    lines.push('', 'all options:', ...describePlan(plan).map((line) => `  ${line}`), '')
  } else lines.push(endOf(verdict))

  lines.push(`  ${measures(verdict)}`, `  digest  ${verdict.digest}`)
  lines.push(...airLines(verdict))
  if (twin !== undefined) lines.push('  twice   the same')
  lines.push(...recordLines(run, verdict))
  if (verdict.verdict === 'failed') lines.push(`  replay  ${replay}`)
  if (repro !== undefined) lines.push(`  file    ${repro}`)
  if (run.recorded !== undefined && verdict.verdict === 'passed') lines.push(NO_PROOF)
  lines.push(...shrunkLines(outcome.shrunk))
  return lines.join('\n')
}

/** Describes one of many runs in a few lines. */
export function describeShortly(
  run: PlannedRun,
  outcome: Outcome,
  repro: string | undefined,
): string {
  const { seed } = run.plan
  const file = repro === undefined ? '' : `\n  file    ${repro}`
  const twice = endingOf(outcome) === 'nondeterministic' ? ' --twice' : ''
  const options = `\n  options ${JSON.stringify(run.options)}`
  const replay = `\n  replay  ${run.replay}${twice}${options}`
  if (outcome.type === 'died') return `DIED  seed ${seed}: ${outcome.reason}${replay}`
  if (outcome.type === 'interrupted') return `INTERRUPTED  seed ${seed}${replay}`
  if (twice !== '') return `NOT DETERMINISTIC  seed ${seed}${replay}`
  const { finding } = outcome.verdict
  if (finding === undefined) return `${endOf(outcome.verdict)}  seed ${seed}`
  const { invariant, at, expected, seen } = finding
  const [first = ''] = sanitize(seen, SEEN_LENGTH_MAX).split('\n')
  const what = `expected ${sanitize(expected)}; seen ${first}`
  const head = `FAILED  seed ${seed}: ${invariant} at ${instant(at)}${who(finding)}: ${what}`
  return [`${head}${replay}${file}`, ...shrunkLines(outcome.shrunk)].join('\n')
}

/** The shrunk version of a failed run, as JSON. */
export function shrunkJson({ verdict, ...search }: ShrunkRun): JsonLine {
  const { digest } = verdict
  return { schedule: scheduleOf(verdict), at: failureOf(verdict)?.at, digest, ...search }
}

/** The result of a run as JSON. */
export function jsonOf(
  { plan, options, replay, recorded }: PlannedRun,
  outcome: Outcome,
  repro: string | undefined,
): JsonLine {
  const { seed, nodes, workload, fidelity } = plan
  const ending = endingOf(outcome)
  const head = { verdict: ending, seed, nodes, workload, fidelity }

  if (outcome.type === 'died') return { ...head, reason: outcome.reason, replay, plan }
  if (outcome.type === 'interrupted') {
    const { progress, wallMs } = outcome
    const virtualSeconds = (progress?.virtualMs ?? 0) / 1_000
    const wallSeconds = wallMs / 1_000
    const speed = virtualSeconds / wallSeconds
    const { events = 0 } = progress ?? {}
    return { ...head, virtualSeconds, wallSeconds, speed, events, replay, plan }
  }

  const { verdict, twin } = outcome
  const { plan: _, verdict: __, schedule: ___, findings, finding, invariant, ...figures } = verdict
  const failed = ending === 'failed' || ending === 'nondeterministic'
  return {
    ...head,
    ...figures,
    ...(twin !== undefined && { digests: [verdict.digest, twin.digest] }),
    ...(recorded !== undefined && { recorded, same: isSame(recorded, verdict) }),
    ...(invariant !== undefined && { invariant }),
    ...(failed && { replay: ending === 'failed' ? replay : `${replay} --twice` }),
    ...(repro !== undefined && { repro }),
    ...(findings !== undefined && { finding, findings }),
    ...(outcome.shrunk !== undefined && { shrunk: shrunkJson(outcome.shrunk) }),
    ...(failed && { options, plan }),
  }
}

/** Virtual time, as 00:13:07.412. */
export function instant(ms: number, { withMs = true } = {}): string {
  const hours = Math.floor(ms / 3_600_000)
  const minutes = Math.floor(ms / 60_000) % 60
  const rest = Math.floor(ms / 1_000) % 60
  const text = [hours, minutes, rest].map((number) => String(number).padStart(2, '0')).join(':')
  return withMs ? `${text}.${String(Math.floor(ms) % 1_000).padStart(3, '0')}` : text
}

/** A speed, compared with real time. */
export function speedOf(speed: number): string {
  return `${speed < 10 ? speed.toFixed(1) : figure(Math.round(speed))}x`
}

/** Formats a fraction from 0 to 1 as a percentage. */
export function percent(share: number): string {
  return `${Math.round(100 * share)} %`
}

/** The mean and the peak of the airtime. */
export function describeAirtime({ mean, peak }: Airtime): string {
  return `${percent(mean)} of the airtime, ${percent(peak)} in the busiest second`
}

/** A line about the WiFi of a run and its airtime. Empty if the run had no WiFi. */
export function airLines({ plan: { wifi }, airtime }: AnyVerdict): string[] {
  return wifi && airtime ? [`  wifi    ${wifiLine(wifi)}: ${describeAirtime(airtime)}`] : []
}

function endOf({ verdict, invariant, virtualSeconds }: Verdict): string {
  if (verdict === 'failed') return `FAILED  ${invariant}`
  if (verdict === 'passed') return 'PASSED  no invariant broke'
  return `STOPPED  at ${instant(virtualSeconds * 1_000)}, no invariant broke until then`
}

function measures({ virtualSeconds, wallSeconds = 0, speed = 0, events, steps }: Verdict): string {
  const time = `${instant(virtualSeconds * 1_000, { withMs: false })} in ${formatSeconds(wallSeconds)}`
  return `${time}, ${speedOf(speed)} real time; ${figure(events)} events, ${figure(steps)} steps`
}

function recordLines({ recorded }: PlannedRun, verdict: Verdict): string[] {
  if (recorded === undefined || verdict.verdict === 'stopped') return []
  if (isSame(recorded, verdict)) return ['  file    the same as it says']
  return [
    `  file    not the same: it says ${recorded.invariant}, digest ${recorded.digest};`,
    '          another version of Lyre may have written it',
  ]
}

function isSame(recorded: NonNullable<PlannedRun['recorded']>, verdict: Verdict): boolean {
  return recorded.digest === verdict.digest && recorded.invariant === verdict.invariant
}

function shrunkLines(shrunk: ShrunkRun<Verdict> | undefined): string[] {
  const finding = shrunk?.verdict.finding
  if (shrunk === undefined || finding === undefined) return []
  const { at, invariant, machines = [] } = finding
  const where = machines.length > 0 ? ` on ${machines.join(' and ')}` : ''
  const end = `at ${formatAsSeconds(at)} ${invariant} broke${who(finding)}${where}`
  return [
    `  shrunk  ${describeShrinking(shrunk)}; replay the file with --shrunk`,
    ...indent(indent([...faultLines(shrunk.verdict), end])),
  ]
}

function findingLines(finding: Finding): string[] {
  const { invariant, at, expected, seen, chain } = finding
  const lines = [
    `FAILED  ${invariant} at ${instant(at)}${who(finding)}`,
    `  expected  ${sanitize(expected)}`,
    `  seen      ${indented(seen)}`,
  ]
  if (chain.length > 0) lines.push('', 'causes, the latest first:')
  for (const { id, at: when, text, cause } of chain.slice(0, CHAIN_LENGTH_MAX)) {
    const because = cause === 0 ? '' : `  <- #${cause}`
    lines.push(`  ${instant(when)}  #${id}  ${sanitize(text)}${because}`)
  }
  const more = chain.length - CHAIN_LENGTH_MAX
  if (more > 0) lines.push(`  and ${more} more, which --json and the file have`)
  return lines
}

function who({ node, peer }: Finding): string {
  if (node === '') return ''
  return peer === '' ? `, ${node}` : `, ${node} and ${peer}`
}

function indented(text: string): string {
  return text
    .slice(0, SEEN_LENGTH_MAX)
    .split('\n')
    .map((line) => sanitize(line))
    .join(`\n${' '.repeat(12)}`)
}
