// Offers to create a list of devices if neither this computer nor a machine of the project has a key.

import { execFile } from 'node:child_process'
import type { Project, ProjectMachine } from '../../../project/model.ts'
import { formatRule, rulesOf } from '../../../project/rights.ts'
import { looksLikeKey, readNetworkKey, UsageError } from '../../../src/index.ts'
import { listNames } from '../../shared/event-formatter.ts'
import { ownCommand } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { sanitize } from '../../terminal/control-characters.ts'
import { createList } from '../devices/create-list.ts'
import { machineName } from '../devices/flags.ts'
import { joiningAdvice, requireConsent, showChanges } from '../devices/project-rules.ts'
import type { InstallFlags } from './flags.ts'
import { NETWORK_KEY } from './machine/machine.ts'

/** The exit code of `test` for a missing file. ssh itself fails with 255. */
const MISSING = 1

/** @param key the value of --key. */
export function hasKey(key: string | undefined): boolean {
  return key !== undefined && (looksLikeKey(key) || readNetworkKey(key) !== undefined)
}

/**
 * @returns the file of the new network key, or undefined in a dry run.
 * @throws UsageError if the machines have a network already, or the user does not agree.
 */
export async function offerList(
  hooks: VisitHooks,
  project: Project,
  flags: InstallFlags,
  io: ProcessIo,
): Promise<string | undefined> {
  hooks.print('This computer has no key. Looking for one on the machines.')
  const unreached = await checkMachines(project, io)
  if (flags.replace) {
    throw new UsageError(
      '--replace needs the keys of the network, and no machine that answers has them: switch on one that has, or leave out --replace to begin a new network',
    )
  }

  const except = unreached.length === 0 ? '' : `, but ${listNames(unreached)} did not answer`
  hooks.print(`The machines have none either${except}.`)
  hooks.print(
    `A list of devices gives each machine its own key and rights. For one shared key, first run ${ownCommand()} secure.`,
  )
  showChanges(hooks, project, { added: rulesOf(project).map(formatRule) })
  await requireConsent(hooks, 'create a list of devices', flags, io)
  if (flags.dryRun) {
    hooks.print('would create a list of devices, and install the machines')
    return undefined
  }

  const own = machineName()
  const name = project.machines.some((machine) => machine.name === own) ? `${own}-owner` : own
  return (await createList(hooks, { ...flags, name }, io, project)).file
}

/** @returns the machines that did not answer. @throws UsageError if one has a key, or none answers. */
async function checkMachines({ machines }: Project, io: ProcessIo): Promise<string[]> {
  const failures = new Map<string, string>()
  // One at a time, because ssh may ask for a password, or about a new host.
  for (const machine of machines) {
    const isSealed = await hasKeyThere(machine, io).catch((error: Error) => {
      io.signal.throwIfAborted()
      failures.set(machine.name, error.message)
    })
    if (!isSealed) continue
    throw new UsageError(
      `the machines have keys, and this computer has none. ${joiningAdvice(machine.ssh)}`,
    )
  }

  if (failures.size < machines.length) return [...failures.keys()]
  const reasons = [...failures].map(([name, why]) => sanitize(`  ${name}: ${why}`))
  throw new UsageError(
    [
      'no machine answers: switch them on, or correct their "ssh" in the project file',
      ...reasons,
    ].join('\n'),
  )
}

/** @throws Error with the last line of ssh. */
function hasKeyThere({ ssh }: ProjectMachine, { variables, signal }: ProcessIo): Promise<boolean> {
  const words = ['-n', '-T', '-o', 'ConnectTimeout=10', '--', ssh, `test -e ${NETWORK_KEY}`]
  return new Promise((resolve, reject) => {
    execFile('ssh', words, { env: variables, signal }, (error, _output, errors) => {
      if (error === null || error.code === MISSING) resolve(error === null)
      else reject(new Error(errors.trim().split('\n').at(-1) || error.message))
    })
  })
}
