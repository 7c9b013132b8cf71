// Asks what only the user can decide, and tells a script the flags that answer it.

import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import type { Project } from '../../project/model.ts'
import type { PossibleRename } from '../plan/possible-renames.ts'
import type { Answers, MachineSecret, Order } from '../plan/wanted.ts'
import { replacedOn } from '../plan/wanted.ts'
import type { Operator } from './operator.ts'
import type { Look } from './run.ts'

type Asker = Pick<Operator, 'ask' | 'warn'>

/** @throws UsageError if an answer names something that the project lacks, or two contradict. */
export function checkAnswers({ programs }: Project, answers: Answers): void {
  const { replaceSecret = [], keepSecret = [], renamed = [], newProgram = [] } = answers
  const secrets = [...new Set(programs.flatMap((one) => one.secrets))]
  // The message does not quote the word, which may be a value.
  if (![...replaceSecret, ...keepSecret].every((name) => secrets.includes(name)))
    throw new UsageError(
      `--replace-secret and --keep-secret take the name of a secret: ${secrets.join(', ') || 'the project has none'}`,
    )
  const both = keepSecret.find((name) => replaceSecret.includes(name))
  if (both) throw new UsageError(`choose --replace-secret or --keep-secret for ${both}`)

  for (const name of [...renamed.map(({ to }) => to), ...newProgram]) {
    if (!programs.some((one) => one.name === name))
      throw new UsageError(
        `the project has no program ${sanitize(name)}: write --renamed OLD=NEW, or --new-program NEW`,
      )
  }
}

/**
 * @returns the order with an answer for each changed secret.
 * @throws UsageError if there is none.
 */
export async function askAboutSecrets<Given extends Order>(
  asker: Asker,
  changed: readonly MachineSecret[],
  order: Given,
): Promise<Given> {
  const { answered, unanswered } = await askToSend(
    asker,
    changed,
    order,
    'has changed on this computer',
  )
  const names = unanswered.join()
  if (names)
    refuse(
      asker,
      order,
      `the secret ${names} has a new value on this computer: to send it, add --replace-secret ${names}. To keep the old one, add --keep-secret ${names}`,
    )
  return answered
}

/**
 * Asks about values that differ, although this computer has no record of a change. Without an
 * answer, the machines keep theirs, and the question stays open.
 */
export async function askAboutUnconfirmed<Given extends Order>(
  asker: Asker,
  differing: readonly MachineSecret[],
  order: Given,
): Promise<Given> {
  if (order.yes) return order
  const state = 'has another value on this computer, which may be new or stale'
  return (await askToSend(asker, differing, order, state)).answered
}

async function askToSend<Given extends Order>(
  asker: Asker,
  secrets: readonly MachineSecret[],
  order: Given,
  state: string,
): Promise<{ answered: Given; unanswered: string[] }> {
  const renewed = [...(order.renewed ?? [])]
  const keepSecret = [...(order.keepSecret ?? [])]
  const open = secrets.filter(
    ({ machine, name }) => ![...keepSecret, ...replacedOn(machine, order)].includes(name),
  )
  const unanswered: string[] = []

  for (const name of new Set(open.map((one) => one.name))) {
    const places = open.filter((one) => one.name === name)
    const machines = places.map(({ machine }) => machine).join(', ')
    const question = `The secret ${name} ${state}. Send it to ${machines}? With n, the old value stays there.`
    const answer = order.dryRun ? undefined : await asker.ask(question)
    if (answer === undefined) unanswered.push(name)
    else if (answer) renewed.push(...places)
    else keepSecret.push(name)
  }
  return { answered: { ...order, renewed, keepSecret }, unanswered }
}

/**
 * @returns the order with the renames that the user has confirmed.
 * @throws UsageError if nobody decides on two programs that run the same file.
 */
export async function askAboutRenames(
  asker: Asker,
  possible: readonly PossibleRename[],
  order: Order,
): Promise<Order> {
  const renamed = [...(order.renamed ?? [])]
  let open = possible.filter(({ to }) => !order.newProgram?.includes(to))

  for (let [next] = open; next !== undefined; [next] = open) {
    const { from, to, isSameFile } = next
    const alike = open.filter((one) => one.from === from && one.to === to)
    const machines = alike.map(({ machine }) => machine)
    const change = `${to} replaces ${from} on ${machines.join(', ')}`
    const answer = order.dryRun
      ? undefined
      : await asker.ask(`${change}. Is it the same program, which keeps its state?`)

    if (answer) renamed.push({ from, to })
    if (answer === undefined && isSameFile)
      refuse(
        asker,
        order,
        `${change}, and runs the same file: to keep its state, add --renamed ${from}=${to}. To start without it, add --new-program ${to}`,
      )
    else if (answer === undefined)
      asker.warn(
        `${change}, and starts without its state. A renamed program needs --renamed ${from}=${to}`,
      )

    const isRuledOut = (one: PossibleRename): boolean =>
      answer === true && machines.includes(one.machine) && (one.from === from || one.to === to)
    open = open.filter((one) => !alike.includes(one) && !isRuledOut(one))
  }
  return { ...order, renamed }
}

/**
 * A card is surely a copy only if its original answers elsewhere.
 * @throws UsageError unless the user agrees to treat each other one as a copy too.
 */
export async function confirmCopies(
  operator: Pick<Operator, 'warn' | 'consent'>,
  { machines, installations }: Pick<Look, 'machines' | 'installations'>,
): Promise<void> {
  for (const { machine, copyOf } of machines) {
    if (copyOf === undefined || installations.some(({ peer }) => peer.name === copyOf)) continue
    operator.warn(
      `the SD card at ${machine.host} has the key of ${copyOf}, which answers nowhere else. So it may be ${copyOf} itself, and no copy: check "ssh" of ${machine.name} in the project file`,
    )
    await operator.consent(
      `put the settings and state of ${copyOf} aside there, and make it ${machine.name}`,
    )
  }
}

function refuse({ warn }: Asker, { dryRun }: Order, reason: string): void {
  if (!dryRun) throw new UsageError(`nothing has changed, because ${reason}`)
  warn(reason)
}
