// Decides which machines get a secret of this computer in a deploy.

import { listNames, sanitize } from '../../base/wording.ts'
import type { Installation } from '../../libraries/files/index.ts'
import type { ProjectMachine } from '../../project/model.ts'
import type { Operator } from '../laptop/operator.ts'
import { askAboutSecrets, askAboutUnconfirmed } from '../laptop/questions.ts'
import type { SecretRecord } from '../laptop/secret-record.ts'
import { announcedIdOf } from '../plan/secret-ids.ts'
import { describeOverride } from '../plan/secrets.ts'
import { type Answers, type MachineSecret, machineSecretsOf, replacedOn } from '../plan/wanted.ts'
import type { DeployOrder } from './deploy-plan.ts'

export interface SecretsContext {
  readonly operator: Operator
  readonly record: SecretRecord
  readonly installations: readonly Installation[]
  /**
   * Compares the secrets of these machines over ssh.
   * @returns those that it has reached, with the ids that they have now.
   */
  compare(names: readonly string[]): Promise<Installation[]>
}

/**
 * @param installing the machines that get an install anyway, which compares their secrets.
 * @returns the answers, and the machines that lack a value.
 * @throws UsageError if a changed secret has no answer.
 */
export async function decideSecrets(
  context: SecretsContext,
  order: DeployOrder,
  ready: readonly ProjectMachine[],
  installing: readonly string[],
): Promise<{ answers: Answers; lacking: string[] }> {
  const { operator, record, installations } = context
  const all = machineSecretsOf(ready)
  warnOfOverrides(context, all)
  const { changed, unconfirmed } = record.compare(all, installations)
  let answers = await askAboutSecrets(operator, changed, order)

  const isReplaced = ({ machine, name }: MachineSecret): boolean =>
    replacedOn(machine, answers).includes(name)
  const isKept = ({ name }: MachineSecret): boolean => answers.keepSecret?.includes(name) === true
  const agrees = (secret: MachineSecret, machines: readonly Installation[]): boolean => {
    const id = record.idOf(secret.name)
    return id !== undefined && id === announcedIdOf(secret, machines)
  }
  const canCompare = ({ machine }: MachineSecret): boolean =>
    !installing.includes(machine) &&
    installations.some(({ peer, runs }) => peer.name === machine && runs !== undefined)

  // A value that is to be sent may be there already, as with a CI runner that has no record.
  const doubtful = all
    .filter((one) => isReplaced(one) && canCompare(one) && !agrees(one, installations))
    .filter((one) => !record.isEarlierId(one.name, announcedIdOf(one, installations)))
  const open = unconfirmed.filter((one) => !isReplaced(one) && !isKept(one) && canCompare(one))
  const chosen = [...doubtful, ...((await mayCompare(operator, order, open)) ? open : [])]
  const compared = chosen.length > 0 ? await context.compare(machinesOf(chosen)) : []
  const latest = [...compared, ...installations]

  const isCompared = ({ machine }: MachineSecret): boolean =>
    compared.some(({ peer }) => peer.name === machine)
  const differing = open.filter((one) => isCompared(one) && !agrees(one, latest))
  answers = await askAboutUnconfirmed(operator, differing, answers)

  record.settle(all.filter((one) => agrees(one, latest)))
  return {
    answers,
    lacking: machinesOf(all.filter((one) => isReplaced(one) && !agrees(one, latest))),
  }
}

async function mayCompare(
  operator: Operator,
  { apply, yes }: DeployOrder,
  open: readonly MachineSecret[],
): Promise<boolean> {
  if (open.length === 0 || apply || yes) return apply === true
  const names = listNames([...new Set(open.map(({ name }) => name))])
  const question = `This computer has never compared its value of ${names} with ${listNames(machinesOf(open))}. Do you want to do that over ssh?`
  return (await operator.ask(question, false)) === true
}

function warnOfOverrides(
  { operator, record }: SecretsContext,
  all: readonly MachineSecret[],
): void {
  for (const [name, { overrides }] of record.local) {
    if (overrides === undefined || !all.some((one) => one.name === name)) continue
    operator.warn(sanitize(describeOverride(name, overrides)))
  }
}

function machinesOf(secrets: readonly MachineSecret[]): string[] {
  return [...new Set(secrets.map(({ machine }) => machine))]
}
