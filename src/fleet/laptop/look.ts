// Looks at this computer, the machines and the network. It changes nothing.

import { APPS } from '../../project/machine-paths.ts'
import { recognizeCard } from '../plan/copied-cards.ts'
import type { Membership, SeenMachine } from '../plan/seen.ts'
import type { Wanted, WantedMachine } from '../plan/wanted.ts'
import { refuseExistingNetwork } from './first-keys.ts'
import { LocalCode } from './local-code.ts'
import { lookAtNetwork, readMembership } from './network-look.ts'
import type { Look, Run } from './run.ts'
import { lookAtSecrets } from './secret-exchange.ts'
import { SecretRecord } from './secret-record.ts'
import type { Target } from './ssh.ts'

/** @throws UsageError if this computer lacks the keys for the run. */
export async function lookAround(run: Run): Promise<Look> {
  const { wanted, operator } = run
  const { project, order } = wanted
  const membership = await readMembership(operator, wanted)
  const code = new LocalCode(wanted, operator)

  const secretRecord = project && !order.remove ? new SecretRecord(project, operator) : undefined
  const targets = new Map<WantedMachine, Target>()
  const machines: SeenMachine[] = []
  // All prompts of ssh and sudo come here, so that the user can leave during the rest.
  const attempts = await Promise.allSettled(
    wanted.machines.map(async (machine) => {
      const target = await run.open(machine.host)
      targets.set(machine, target)
      return await lookAtMachine(wanted, code, membership, machine, target)
    }),
  )
  operator.signal.throwIfAborted()
  // Errors are printed only now, because they would hide a prompt.
  for (const [index, attempt] of attempts.entries()) {
    if (attempt.status === 'fulfilled') machines.push(attempt.value)
    else run.progress.fail(wanted.machines[index] as WantedMachine, attempt.reason)
  }

  const isNew = project && !membership.key && !order.local && !order.remove && machines.length > 0
  const unasked = isNew ? await refuseExistingNetwork(run, project, machines) : []
  const network = await lookAtNetwork(operator, wanted, membership.key ? machines : [])
  const secrets = await lookAtSecrets(run, secretRecord, machines, network.installations)
  const { source } = code
  return { source, membership, machines, targets, unasked, secretRecord, secrets, ...network }
}

export async function lookAtMachine(
  { app, order, project }: Wanted,
  code: LocalCode,
  membership: Membership,
  machine: WantedMachine,
  target: Target,
): Promise<SeenMachine> {
  const { findings, copyOf } = recognizeCard(order, membership, machine, await target.look())
  const mapFiles = new Map<string, readonly string[]>()
  if (order.remove) {
    const paths = { exclude: [], warnings: [] }
    return { machine, findings, paths, version: undefined, missingFiles: [], mapFiles }
  }

  for (const { name } of (project && findings.settings.programs) ?? []) {
    const stays = machine.stated.programs?.some((program) => program.name === name)
    if (!stays) mapFiles.set(name, await target.mapFiles(name))
  }

  // Node.js also finds a Lyre that the operator has installed above the application.
  const sharedLyre = `${APPS}/node_modules/lyre`
  const pathOf = (file: string): string => `${APPS}/${app}/${file}`
  const files = code.candidatesFor(machine, findings)
  const missing = await target.missing([sharedLyre, ...files.map(pathOf)])
  const missingFiles = files.filter((file) => missing.includes(pathOf(file)))

  const paths = await code.pathsFor(machine, findings).catch((error: Error) => error)
  const needs = { files, needsLyre: missing.includes(sharedLyre) }
  const version =
    order.settingsOnly || paths instanceof Error
      ? undefined
      : await code.versionFor(findings, paths.exclude, needs).catch((error: Error) => error)
  return { machine, findings, copyOf, paths, version, missingFiles, mapFiles }
}
