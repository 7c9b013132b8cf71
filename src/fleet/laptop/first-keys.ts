// Makes sure that a new list of devices is wanted, if this computer has no key.

import { listNames } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import type { Project } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'
import { joiningAdvice } from '../plan/key-advice.ts'
import type { SeenMachine } from '../plan/seen.ts'
import type { Reporter } from './operator.ts'
import type { Run } from './run.ts'

/**
 * Also looks at the machines that this run does not install, because a new SD card has no key.
 * @returns the machines that did not answer.
 * @throws UsageError if the machines have a network already.
 */
export async function refuseExistingNetwork(
  { wanted, operator, open }: Run,
  project: Project,
  seen: readonly SeenMachine[],
): Promise<string[]> {
  const known = new Map(seen.map(({ machine, findings }) => [machine.name, findings]))
  const knownFirst = project.machines.toSorted(
    (one, other) => Number(known.has(other.name)) - Number(known.has(one.name)),
  )
  const unreached: string[] = []

  for (const machine of knownFirst) {
    const findings =
      known.get(machine.name) ??
      (await open(machine.ssh)
        .then((target) => target.look())
        .catch(() => undefined))
    operator.signal.throwIfAborted()
    if (findings === undefined) unreached.push(machine.name)
    else if (findings.keys.network !== undefined) {
      throw new UsageError(
        `${machine.name} has keys, and this computer has none. ${joiningAdvice(project, machine)}`,
      )
    }
  }

  if (!wanted.order.replace) return unreached
  throw new UsageError(
    '--replace needs the keys of the network, and no machine that answers has them: switch on one that has, or leave out --replace to begin a new network',
  )
}

export function introduceList(
  { print }: Reporter,
  project: Project,
  unreached: readonly string[],
): void {
  const except = unreached.length === 0 ? '' : `, but ${listNames(unreached)} did not answer`
  print(`Neither this computer nor a machine has a key${except}.`)
  print(
    `A list of devices gives each machine its own key and rights. For one shared key, first run ${commandFor(project, 'secure')}`,
  )
}
