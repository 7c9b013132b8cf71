// Applies the plan of one machine, prints each step, and checks the result.

import { hideValues } from '../../base/secret-redaction.ts'
import type { Proof } from '../../libraries/files/index.ts'
import { signVersion } from '../../libraries/files/index.ts'
import type { Settings } from '../../project/installed-settings.ts'
import { isDashboard } from '../../project/installed-settings.ts'
import { APPS, asideFolderOf, KEYS, STATES, unitOf } from '../../project/machine-paths.ts'
import type { CodePlan } from '../plan/code-plan.ts'
import type { MachinePlan, RemovalPlan } from '../plan/machine-plan.ts'
import type { Wanted } from '../plan/wanted.ts'
import { secretsOf } from '../systemd/hidden-values.ts'
import type { Admissions } from './admissions.ts'
import { send } from './app-upload.ts'
import type { Arrival, Health } from './health-check.ts'
import type { Operator } from './operator.ts'
import type { Result } from './run.ts'
import { ReinstallError } from './run.ts'
import type { Target } from './ssh.ts'

/** The turn of one machine. */
export interface Setup {
  readonly wanted: Wanted
  readonly operator: Operator
  readonly target: Target
  readonly admissions: Admissions
  readonly isReplacement: boolean
  checkHealth(arrival: Arrival, settings: Settings): Promise<Health>
  /** Runs when all is prepared, right before the programs start. */
  beforeSwitch(): Promise<void>
  print(line: string): void
  warn(line: string): void
}

/** @throws Error whose first line is the cause, followed by details. */
export async function install(setup: Setup, plan: MachinePlan): Promise<Result> {
  const { wanted, operator, target, print, warn } = setup
  const { findings, copyOf, name, settings, code } = plan
  const { group } = settings
  const step = async (lines: readonly string[], act: () => Promise<unknown>): Promise<void> => {
    operator.signal.throwIfAborted()
    for (const line of lines) print(wanted.order.dryRun ? `would ${line}` : line)
    if (!wanted.order.dryRun) await act()
  }
  const warnOf = (warnings: readonly string[]): void => {
    for (const warning of warnings) warn(warning)
  }

  warnOf(plan.warnings)
  if (code) await step(code.building, () => buildOn(target, code).then(warnOf))
  if (code) await step([code.copying], () => send(target, code.entries, operator.signal))
  // After the admission, nothing shows any more that the SD card is a copy.
  if (copyOf !== undefined) {
    const line = `put the settings, state and data that it has copied from ${copyOf} aside in ${asideFolderOf(wanted.app)}`
    await step([line], () => target.putCopyAside(copyOf, settings))
  }
  await step([plan.admission.what], () => setup.admissions.admit(target, plan).then(warnOf))
  await step(plan.switching, () => switchOver(setup, plan))

  if (wanted.order.dryRun) return { state: 'planned', name, group }
  if (!findings.isBooted) {
    if (findings.keys.device !== undefined)
      warn(`all copies of this disk would be one device: an image needs an --invitation`)
    print('done. systemd does not run here, so the services start at the next boot')
    return { state: 'written', group }
  }

  print(`ok, as ${name}`)
  const links = await showLinks(setup, settings)
  return { state: 'ok', name, group, ...(links.length > 0 && { links }) }
}

/** @throws Error like install(). */
export async function remove(
  { wanted: { app, order }, target, print }: Setup,
  { units }: RemovalPlan,
): Promise<Result> {
  if (!order.dryRun) await target.remove()
  const kept = `${APPS}/${app}, the state in ${STATES}/${app} and the keys in ${KEYS} stay`
  if (units.length === 0) print(`${app} has no services there`)
  else print(`${order.dryRun ? 'would remove' : 'removed'} ${units.join(', ')}. ${kept}`)
  return { state: order.dryRun ? 'planned' : 'removed' }
}

/** @returns warnings. */
async function buildOn(
  target: Target,
  { native: { facts, missing } }: CodePlan,
): Promise<string[]> {
  const needed = facts.native?.map(({ id }) => id) ?? []
  return needed.length === 0 ? [] : await target.build(missing, needed)
}

/** Activates the installation, and waits until the machine is ok. */
async function switchOver(setup: Setup, plan: MachinePlan): Promise<void> {
  const {
    wanted: { order, data, project, probationMs },
    operator,
    target,
    print,
    warn,
  } = setup
  const {
    settings,
    code,
    replaces,
    findings: { isRunning, isBooted },
  } = plan
  const signature = code && plan.isSigned ? await sign(setup, settings, code) : undefined
  await setup.beforeSwitch()
  if (isRunning) {
    const duration = probationMs > 0 ? ` for ${probationMs / 1_000} s` : ''
    print(`trying the programs${duration}; if they fail, the previous installation returns`)
  }

  try {
    const warnings = await target.install(settings, {
      isSettingsOnly: code === undefined,
      version: { signature, data, replaces },
      isWithoutNode: order.withoutNode,
      probationMs,
      isReplacement: setup.isReplacement,
    })
    for (const warning of warnings) warn(warning)
    if (!isBooted) return

    print('installed; waiting until the services have started')
    await checkHealth(setup, plan)
    // In the project file, the limit is a default, which also covers programs without a node.
    if (settings.restartBlockedMs && !project) await warnOfUnwatched(setup, settings)
  } catch (error) {
    if (operator.signal.aborted) {
      const undo = isRunning
        ? ', and restores the previous one if the programs fail their trial'
        : ''
      warn(
        `interrupted, but the machine finishes the installation by itself${undo}: see the result with lyre status, or run this command again`,
      )
    }
    // The message quotes the journal.
    const message = hideValues((error as Error).message, secretsOf(settings))
    throw isRunning ? new ReinstallError(message) : new Error(message)
  }
}

function sign(
  { wanted: { app, folder }, operator }: Setup,
  { group, exclude }: Settings,
  { facts }: CodePlan,
): Promise<Proof | undefined> {
  return operator.visit(async ({ lyre, signal }) => {
    await lyre.start({ signal })
    return await signVersion(lyre, group, folder, {
      name: app,
      folderName: app,
      exclude,
      facts,
      signal,
    })
  })
}

async function checkHealth(setup: Setup, plan: MachinePlan): Promise<void> {
  const { target, warn } = setup
  const { name, settings, code, findings } = plan
  // The programs of an earlier attempt may have crashed until the switch, long after the first
  // look.
  const isRepeated = setup.isReplacement && findings.hasReplacementMark
  const earlierCrashes = isRepeated ? await target.crashes() : undefined
  const addresses = await target.settle()
  const arrival = {
    name,
    addresses,
    programCount: code?.nodeCount ?? 0,
    causes: code?.doubts ?? [],
    earlierCrashes,
  }
  const { faults, warnings } = await setup.checkHealth(arrival, settings)

  const journal = await target.check()
  if (faults.length > 0)
    throw new Error(['it is installed, but not ok', ...faults, journal].join('\n'))
  for (const warning of warnings) warn(warning)
}

/**
 * Prints the link of each dashboard.
 * @returns the links.
 */
async function showLinks(
  { target, wanted: { app }, print, warn }: Setup,
  settings: Settings,
): Promise<string[]> {
  const dashboards = settings.programs.filter(isDashboard)
  if (dashboards.length === 0) return []
  const { links } = await target.look()
  return dashboards.flatMap((program) => {
    const link = links[unitOf(app, program)]
    if (link) print(`${program.name} is at ${link}`)
    else warn(`${program.name} has no link yet: see why with lyre output ${settings.name}`)
    return link || []
  })
}

/** Only the heartbeats of a node show that a program is blocked. */
async function warnOfUnwatched(
  { target, wanted: { app }, warn }: Setup,
  settings: Settings,
): Promise<void> {
  const units = settings.programs.map((one) => unitOf(app, one))
  for (const unit of await target.withoutNode(units))
    warn(`--restart-blocked does nothing for ${unit} until it starts a node with startLyre()`)
}
