// Tells the user the verdict of a deploy.

import { sanitize } from '../../base/wording.ts'
import type { Lyre, PeerStatus } from '../../index.ts'
import { type Rollout, RolloutError } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'
import { type FinalVerdict, sightOf } from '../laptop/fleet-look.ts'
import type { Reporter } from '../laptop/operator.ts'
import { describeRemark, remarksOf } from '../laptop/remarks.ts'
import { assess } from '../verdict/assess.ts'
import type { Finding } from '../verdict/findings.ts'
import { describeFinding } from '../verdict/sentences.ts'
import { consequenceOf, judge } from '../verdict/table.ts'

/** @param postponed the findings that the last lines of the command will name. */
export function showWarnings(
  reporter: Reporter,
  project: Project,
  verdict: FinalVerdict,
  postponed: readonly Finding[] = [],
): void {
  const remarks = remarksOf(verdict)
  for (const finding of remarks.filter((one) => !postponed.includes(one)))
    reporter.warn(sanitize(describeRemark(finding, verdict, project)))

  for (const finding of new Set([...remarks, ...postponed, ...verdict.failures])) {
    if (!('problem' in finding)) continue
    const { code, text } = finding.problem
    reporter.printJson({ event: 'warning', time: Date.now(), code, text, names: [finding.node] })
  }
}

/** Ends a deploy that has succeeded with the reasons why `lyre status` fails, if there are any. */
export function warnOfStatus(reporter: Reporter, reasons: readonly string[]): void {
  if (reasons.length === 0) return
  for (const reason of reasons) reporter.warn(sanitize(reason))
  const problems = reasons.length === 1 ? 'this problem' : `these ${reasons.length} problems`
  reporter.warn(`the code is deployed, but lyre status still fails because of ${problems}`)
}

/** Why `lyre status` fails without a project, as far as the nodes have told. It waits for none. */
export function describeReported(lyre: Lyre, statuses: readonly PeerStatus[]): string[] {
  const search = { isComplete: true, missing: [] }
  const sight = sightOf(lyre, {}, { statuses, search, installations: [] })
  const { failures } = judge(assess({}, sight), 'status')
  return failures.filter((one) => 'problem' in one).map((one) => describeFinding(one, undefined))
}

/**
 * @param failures at least one.
 * @param lasting what the deploy has changed beside the code.
 */
export function errorOf(
  project: Project,
  failures: readonly Finding[],
  rollout: Rollout,
  lasting: readonly string[],
): RolloutError {
  const missing = failures.flatMap((one) => (one.kind === 'machine-absent' ? one.machine : []))
  const others = failures.filter(({ kind }) => kind !== 'machine-absent')
  const sentences = [
    ...(missing.length > 0 ? [describeAbsent(project, missing)] : []),
    ...(others.length > 0
      ? [`the code is deployed, but ${describeFailures(project, others, rollout, lasting)}`]
      : []),
  ]
  return new RolloutError(sentences.join('. Also, '), { ...rollout, missing })
}

/** A finding that fails only if it is new is one that the deploy has caused, and so can undo. */
export function describeFailures(
  project: Project,
  failures: readonly Finding[],
  { isUnchanged }: Pick<Rollout, 'isUnchanged'> = {},
  lasting: readonly string[] = [],
): string {
  const text = failures.map((one) => describeFinding(one, project)).join('; ')
  const isCaused = failures.some((one) => consequenceOf(one, 'deploy') === 'new')
  if (!isCaused) return text
  // Going back changes only code, so it would undo an earlier deploy in place of this one.
  if (isUnchanged) return `${text}. If new settings are the cause, deploy the earlier ones`

  const others = lasting.join(' or ')
  const cause = others && ` The cause may also be ${others}, which going back keeps.`
  return `${text}.${cause} To return to the previous version, run: ${commandFor(project, 'deploy', '--back')}`
}

/** Explains the end of a rollout that has passed on all machines that are here. */
function describeAbsent(project: Project, names: readonly string[]): string {
  return `the version has reached all machines except ${names.join(', ')}. A machine that is off gets code from the others later, but settings and secrets only from you: when it is back, deploy again. For a new one, run: ${commandFor(project, 'install', ...names)}`
}
