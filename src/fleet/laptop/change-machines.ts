// The one way to change machines over ssh.

import { sanitize } from '../../base/wording.ts'
import type { Plan } from '../plan/plan.ts'
import { planChanges } from '../plan/plan.ts'
import { findPossibleRenames } from '../plan/possible-renames.ts'
import { entriesOf, machineSecretsOf } from '../plan/wanted.ts'
import { confirmCheckout } from './checkout.ts'
import { introduceList } from './first-keys.ts'
import { confirmGroupChanges } from './group-changes.ts'
import { HealthCheck } from './health-check.ts'
import { lookAround } from './look.ts'
import { withMapsHeld } from './moved-maps.ts'
import { beginList, finishList, showList } from './project-list.ts'
import {
  askAboutRenames,
  askAboutSecrets,
  askAboutUnconfirmed,
  confirmCopies,
} from './questions.ts'
import { warnOfOtherCode } from './replacement-code.ts'
import type { Look, Outcome, Run } from './run.ts'
import { Turns } from './turns.ts'

type Results = Omit<Outcome, 'installed'>

/** @throws UsageError before any machine is changed. */
export async function changeMachines(given: Run): Promise<Outcome> {
  const look = await lookAround(given)
  const run = await withAnswers(given, look)
  const plan = planChanges(run.wanted, look)
  await showPlan(run, look, plan)
  const health = new HealthCheck(run, look)
  const outcome = await applyPlan(run, look, plan, health)
  const verified = await verify(run, outcome, health)
  await confirmReplacements(run, look, verified, health)
  return { ...verified, installed: health.installed }
}

/** Asks the questions that a first plan raises. */
async function withAnswers(run: Run, look: Look): Promise<Run> {
  const { wanted, operator } = run
  const { project } = wanted
  let { order } = wanted
  const { secretRecord: record } = look
  await confirmGroupChanges(operator, wanted, look.machines)
  if (project === undefined || record === undefined) return run

  const { jobs, moves } = planChanges(wanted, look)
  if (jobs.length === 0) return run
  await warnOfOtherCode(run, look)
  await confirmCopies(operator, look)
  if (!order.isPartOfDeploy)
    await confirmCheckout(
      operator,
      project,
      look.installations,
      order,
      wanted.facts?.origin?.sender,
    )

  const differing = jobs.flatMap(({ machine, plan }) => {
    if (!('settings' in plan)) return []
    const values = new Map(plan.settings.secrets)
    return machineSecretsOf(entriesOf([machine])).filter(
      ({ name }) => values.get(name) !== record.local.get(name)?.value,
    )
  })
  const { changed, unconfirmed } = record.compare(differing, look.installations)
  order = await askAboutSecrets(operator, changed, order)
  order = await askAboutUnconfirmed(operator, unconfirmed, order)
  order = await askAboutRenames(operator, findPossibleRenames(look.machines, jobs, moves), order)
  return { ...run, wanted: { ...wanted, order } }
}

/** Shows what concerns all machines, and asks. The steps of a machine appear at its turn. */
async function showPlan({ operator, progress }: Run, { unasked }: Look, plan: Plan): Promise<void> {
  for (const [machine, error] of plan.refused) progress.fail(machine, error)
  for (const warning of plan.warnings) operator.warn(sanitize(warning))
  if (plan.list === undefined) return

  if (plan.list.listing === undefined) introduceList(operator, plan.list.project, unasked)
  await showList(operator, plan.list)
}

/** Rights are added before the first machine, and taken away after the last. */
async function applyPlan(run: Run, look: Look, plan: Plan, health: HealthCheck): Promise<Results> {
  const { wanted, operator } = run
  const turns = new Turns(run, look, plan, health)
  const { results } = turns
  const list = wanted.order.dryRun ? undefined : plan.list

  if (wanted.order.dryRun && plan.list && plan.list.listing === undefined) {
    operator.print('would create a list of devices, and install the machines')
    for (const { machine } of plan.jobs) turns.pass(machine, { state: 'planned' })
    return { results, exitCode: 0 }
  }

  if (list) await beginList(operator, list)
  const mapsCode = await withMapsHeld(operator, wanted, plan.maps, () => turns.takeAll())
  const installed = entriesOf([...results.keys()])
  const listCode = list && (await operator.visit((mesh) => finishList(mesh, list, installed)))
  return { results, exitCode: listCode || mapsCode }
}

/** Each machine has had its own check. This one asks whether all have passed, and work together. */
async function verify(
  { wanted, operator, progress }: Run,
  outcome: Results,
  health: HealthCheck,
): Promise<Results> {
  operator.signal.throwIfAborted()
  const haveAllPassed = outcome.results.size === wanted.machines.length
  const faults = await health.checkAll([...outcome.results.keys()])

  const results = new Map(outcome.results)
  for (const [machine, lines] of faults) {
    if (machine === undefined)
      for (const line of lines) operator.warn(sanitize(`since this install, ${line}`))
    else {
      progress.fail(machine, new Error(['it is installed, but not ok', ...lines].join('\n')))
      results.delete(machine)
    }
  }
  progress.end()
  return { results, exitCode: haveAllPassed && faults.size === 0 ? outcome.exitCode : 1 }
}

/** Removes the mark of each new SD card that has passed. */
async function confirmReplacements(
  { operator }: Run,
  { machines, targets }: Look,
  { results, exitCode }: Results,
  health: HealthCheck,
): Promise<void> {
  for (const { machine, findings } of machines) {
    // After the failure of another machine, the last check has not watched a replacement.
    const isDue = health.isReplacement(machine) ? exitCode === 0 : findings.hasReplacementMark
    if (!isDue || results.get(machine)?.state !== 'ok') continue
    try {
      await targets.get(machine)?.confirmReplacement()
    } catch (error) {
      const text = `${machine.name} has passed, but the next --replace still judges it as new`
      operator.warn(sanitize(`${text}: ${(error as Error).message}`))
    }
  }
}
