// Reads the secrets of machines over ssh: to compare them, and for the new copy of a program.

import type { Installation } from '../../libraries/files/index.ts'
import type { Changes } from '../../project/installed-settings.ts'
import type { Project } from '../../project/model.ts'
import { announcedIdOf, SecretIds } from '../plan/secret-ids.ts'
import type { RunningCopy } from '../plan/secrets.ts'
import type { SeenMachine, SeenSecrets } from '../plan/seen.ts'
import { type MachineSecret, replacedOn } from '../plan/wanted.ts'
import type { Run } from './run.ts'
import type { SecretRecord } from './secret-record.ts'

/**
 * Compares the secrets of the wanted machines with those of this computer, and gives equal values
 * one id. It restarts nothing.
 * @returns the ids that each machine has now. One that could not be read is named in a warning.
 */
export async function compareSecrets(
  { wanted, operator, open }: Run,
  record: SecretRecord,
): Promise<Map<string, Changes['secretIds']>> {
  const warnOf =
    (name: string) =>
    (error: Error): undefined => {
      operator.signal.throwIfAborted()
      operator.warn(`the secrets of ${name} were not compared: ${error.message.split('\n')[0]}`)
    }
  const looks = await Promise.all(
    wanted.machines.map(({ name, host }) =>
      open(host)
        .then(async (target) => ({ name, target, settings: (await target.look()).settings }))
        .catch(warnOf(name)),
    ),
  )

  const seen = looks.filter((one) => one !== undefined)
  const ids = secretIdsFor(
    record,
    seen.map(({ settings }) => settings),
  )
  const compared = new Map<string, Changes['secretIds']>()
  for (const { name, target, settings } of seen) {
    const secrets = { secrets: settings.secrets, secretIds: ids.of(settings.secrets) }
    const saving = target.saveSecretIds(secrets).then(() => true)
    if (!(await saving.catch(warnOf(name)))) continue
    record.learn(name, secrets)
    compared.set(name, secrets.secretIds)
  }
  return compared
}

/** Finds the values that the machines of a run may need from running copies of their programs. */
export async function lookAtSecrets(
  run: Run,
  record: SecretRecord | undefined,
  machines: readonly SeenMachine[],
  installations: readonly Installation[],
): Promise<SeenSecrets> {
  const { project, order } = run.wanted
  const settings = new Map(machines.map((one) => [one.machine.name, one.findings.settings]))
  // On the machine itself there is no ssh to others, so the user gives the value.
  const copies =
    project && record && !order.local ? findCopies(run, project, machines, installations) : []
  const needed = copies.filter(({ id, secret }) => id === undefined || id !== record?.idOf(secret))

  // Without an id, only the values of the machines show whether that of this computer is stale.
  const uncompared = lackedIn(run, machines)
    .filter(({ secret }) => !order.local && record?.local.has(secret) && !record.idOf(secret))
    .flatMap(({ secret }) => holdersOf(secret, installations))
  const hosts = (project?.machines ?? []).filter(
    ({ name }) =>
      !settings.has(name) && [...needed, ...uncompared].some(({ machine }) => machine === name),
  )
  await Promise.allSettled(
    hosts.map(async ({ name, ssh }) => {
      settings.set(name, (await (await run.open(ssh)).look()).settings)
    }),
  )
  run.operator.signal.throwIfAborted()

  // If a copy announces no id, nothing shows that this computer's value is stale.
  const isConfirmed = ({ program, secret }: RunningCopy): boolean =>
    copies.some((one) => one.program === program && one.secret === secret && !needed.includes(one))
  const unread = needed.filter((one) => one.id && !settings.has(one.machine) && !isConfirmed(one))
  const stale = record && !order.local ? findStale(record, installations, settings) : []
  return { settings, unread, stale, ids: secretIdsFor(record, [...settings.values()]) }
}

/**
 * The machines that have another value than this computer, unless one has the same.
 * @param settings those of the machines that were read over ssh.
 */
function findStale(
  record: SecretRecord,
  installations: readonly Installation[],
  settings: ReadonlyMap<string, Changes>,
): MachineSecret[] {
  return [...record.local].flatMap(([name, { value }]) => {
    const id = record.idOf(name)
    const holders = holdersOf(name, installations)
    const isCurrent = holders.some(
      (one) =>
        announcedIdOf(one, installations) === id ||
        new Map(settings.get(one.machine)?.secrets).get(name) === value,
    )
    return isCurrent ? [] : [...holders, ...record.declined.filter((one) => one.name === name)]
  })
}

function holdersOf(name: string, installations: readonly Installation[]): MachineSecret[] {
  return installations
    .map(({ peer }) => ({ machine: peer.name, name }))
    .filter((one) => announcedIdOf(one, installations) !== undefined)
}

/** The secrets for which the machines of a run have no value yet, and get none by order. */
function lackedIn(
  { wanted }: Run,
  machines: readonly SeenMachine[],
): Pick<RunningCopy, 'program' | 'secret'>[] {
  return machines.flatMap(({ machine, findings }) =>
    (machine.described?.machine.programs ?? []).flatMap(({ name: program, secrets }) =>
      secrets
        .filter((secret) => !new Map(findings.settings.secrets).has(secret))
        .filter((secret) => !replacedOn(machine.name, wanted.order).includes(secret))
        .map((secret) => ({ program, secret })),
    ),
  )
}

/** The copies outside the run that have a secret which a machine of the run lacks. */
function findCopies(
  run: Run,
  project: Project,
  machines: readonly SeenMachine[],
  installations: readonly Installation[],
): RunningCopy[] {
  const others = project.machines.filter(
    ({ name }) => !machines.some((one) => one.machine.name === name),
  )
  return lackedIn(run, machines).flatMap(({ program, secret }) =>
    others.flatMap(({ name: machine, programs }) => {
      const { services = [] } = installations.find(({ peer }) => peer.name === machine) ?? {}
      const hasIt = services.some(
        (one) => one.name === program && Object.hasOwn(one.variables, secret),
      )
      if (!hasIt || !programs.some(({ name }) => name === program)) return []
      return {
        machine,
        program,
        secret,
        id: announcedIdOf({ machine, name: secret }, installations),
      }
    }),
  )
}

function secretIdsFor(record: SecretRecord | undefined, machines: readonly Changes[]): SecretIds {
  const own = [...(record?.local ?? [])].flatMap(([name, { value }]): Changes[] => {
    const id = record?.idOf(name)
    return id === undefined ? [] : [{ secrets: [[name, value]], secretIds: { [name]: id } }]
  })
  return new SecretIds([...machines, ...own])
}
