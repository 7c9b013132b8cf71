// `lyre devices enforce`: lists what would break, and then turns on enforcement of the rules.

import type { PeerStatus } from '../../../src/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import type { Prompts } from '../../terminal/prompts.ts'
import { type ListSettings, withList } from '../device-list/flags.ts'
import { type ListVisit, report, visitDevices } from '../device-list/list-change.ts'
import {
  type DecisionSettings,
  reviewMaps,
  withDecision,
  withPrompts,
} from '../map/unauthorized-entries.ts'

interface EnforceSettings extends ListSettings, DecisionSettings {
  readonly force?: true
}

export function declareEnforce(subcommand: Subcommand): void {
  subcommand.option('--force', 'do it although something would break')
  withList(withDecision(subcommand)).addHelpText(
    'after',
    `
This cannot be undone. It first lists what nodes would have refused in the last
day, and the nodes of that day that it would lock out. So let your programs do
all their work once before. Then it shows the entries of maps that no rule
allows, and asks which to write again.`,
  )
  subcommand.setAction(enforce)
}

function enforce(settings: EnforceSettings, io: ProcessIo): Promise<number> {
  return visitDevices(settings, io, (context) =>
    withPrompts(io, context.signal, (prompts) => enforceList(context, settings, prompts)),
  )
}

async function enforceList(
  context: ListVisit,
  settings: EnforceSettings,
  prompts: Prompts,
): Promise<number> {
  const { list, lyre, waiting, print, printJson, printError } = context
  const isDue = !list.list().isEnforced && lyre.device?.roles.includes('owner')
  const breaks = isDue ? await findBreaks(context) : []
  if (breaks.length > 0) {
    printJson({ event: 'would-break', time: Date.now(), texts: breaks })
    print(
      ['This would break, or could not be checked:', ...breaks.map((text) => `- ${text}`)].join(
        '\n',
      ),
    )
    if (!settings.force && !(await isWanted(prompts))) {
      printError('nothing has changed: mend this first, or add --force', [])
      return 1
    }
  }
  const done = 'The list is enforced: nodes refuse what no rule allows, and verify names.'
  const code = await report(context, list.enforce(waiting), { done, reply: 'enforce' })
  return Math.max(code, await reviewMaps(context, { ...settings, prompts }))
}

async function findBreaks({ lyre, list, waiting }: ListVisit): Promise<string[]> {
  const watch = lyre.watchStatus()
  const { absent, behind, unsaved } = await list.spread(waiting)
  const { missing } = await lyre.synced(waiting)
  const statuses = watch.list()
  const mayJoin = list
    .list()
    .roles.some(
      ({ name, rules }) => name === 'key-only' && rules.some(({ right }) => right === 'join'),
    )
  const lines = [
    ...statuses.flatMap((status) => linesOf(status, mayJoin)),
    ...unsaved.map(
      (name) =>
        `${name} cannot save the list, and would forget revocations: give its programs a state folder`,
    ),
    ...[...behind, ...absent, ...missing.map(({ name }) => name)].map(
      (name) => `${name} has not answered, so nothing is known about its programs`,
    ),
  ]
  return [...new Set(lines)]
}

function linesOf({ peer, state, problems, omittedCount }: PeerStatus, mayJoin: boolean): string[] {
  if (peer.device === undefined) {
    return [
      mayJoin
        ? `${peer.name} has only the network key: devices will call it key-only/${peer.name}, and it obeys no rule itself`
        : `${peer.name} has only the network key, and would be locked out: pair its machine and restart it, or run lyre allow key-only join`,
    ]
  }
  const texts = problems
    .filter(({ code, cause }) => code === 'would-refuse' && cause !== 'no-device-key')
    .map(({ text }) => text.replace(/^after lyre devices enforce, /, ''))
  const isPartial = state === 'pending' || omittedCount > 0
  return isPartial ? [...texts, `${peer.name} has not told all its problems`] : texts
}

async function isWanted(prompts: Prompts): Promise<boolean> {
  return (
    prompts.isPerson && /^y(es)?$/i.test(await prompts.ask('Enforce the list all the same? (y/n) '))
  )
}
