// `lyre devices recover`: makes this machine an owner with the recovery key, and removes owners
// that are lost.

import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import { openRecovery, type Recovery } from '../../../src/libraries/devices/index.ts'
import { splitList } from '../../../src/node/options/flag-options.ts'
import { asVisitor } from '../../../src/visitors/visitor-headers.ts'
import { nodeOptions, parseText } from '../../shared/flags.ts'
import { keyFileOf } from '../../shared/key-advice.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { commaSeparated, type Subcommand } from '../../shared/subcommand.ts'
import { perform, type VisitHooks } from '../../shared/subcommand-runner.ts'
import { Prompts } from '../../terminal/prompts.ts'
import { type ListSettings, machineName, withList } from '../device-list/flags.ts'
import { report, visitDevices } from '../device-list/list-change.ts'
import { type DecisionSettings, reviewMaps, withDecision } from '../map/unauthorized-entries.ts'
import { CHOICES, describeReturns, droppedOf, ID_DIGITS, idsOf } from './dropped-changes.ts'

interface RecoverSettings extends ListSettings, DecisionSettings {
  readonly without?: readonly string[]
  readonly drop?: readonly string[]
  readonly keep?: readonly string[]
}

const GATHER_MS = 10_000

export function declareRecover(subcommand: Subcommand): void {
  subcommand
    .option(
      '--without <owner>',
      'the owner to remove, or several with commas',
      commaSeparated(parseText),
    )
    .option(
      '--drop <change>',
      `its changes that become void: ${CHOICES}`,
      commaSeparated(parseText),
    )
    .option('--keep <change>', 'the exceptions from --drop', commaSeparated(parseText))
    .option('--name <name>', 'name of this machine in the list (default its host name)', parseText)
  withList(withDecision(subcommand), GATHER_MS).addHelpText(
    'after',
    `
It asks for the recovery key, gathers the list from the devices, and shows all
that the lost owner has signed. You say which of these changes are not yours.
Without --without, it adds this machine as a further owner. Without a terminal,
it reads the key from standard input. At the end, it shows the entries of maps
that the lost owner has written, and asks which to write again.

A new machine first needs the network key: run lyre pair on any device, and lyre
pair --join here.

Example:
  lyre devices recover --without laptop`,
  )
  subcommand.setAction(recover)
}

function recover(settings: RecoverSettings, io: ProcessIo): Promise<number> {
  if (settings.without === undefined && (settings.drop ?? settings.keep) !== undefined) {
    throw new UsageError(
      '--drop and --keep are about the changes of an owner: name it with --without',
    )
  }

  return perform(settings, io, async (context) => {
    const { signal, print } = context
    const { name = machineName(), without = [], deviceKey, wait } = settings
    const networkKey = keyFileOf(settings, io)
    const prompts = new Prompts(io, signal)
    let recovery: Recovery | undefined

    try {
      const recoveryKey = await prompts.ask('Recovery key: ')
      const node = asVisitor({ ...nodeOptions(settings), name: undefined })
      print('Gathering the list from the devices.')
      recovery = await openRecovery({
        networkKey,
        deviceKey,
        recoveryKey,
        name,
        without,
        node,
        gatherMs: wait,
        signal,
      })

      const drop = await decide(recovery, settings, { ...context, prompts })
      if (drop === undefined) return 1

      const removed = without.length === 0 ? '' : `, and ${without.join(', ')} is revoked`
      const done = `This machine is an owner now${removed}.`
      const code = await report(context, recovery.commit({ drop, timeoutMs: wait, signal }), {
        done,
        reply: 'recover',
      })
      for (const line of describeReturns(recovery.changes, drop)) print(line)
      if (without.length === 0) return code

      print(
        `Publish your updates again from here: those of a removed owner stay installed, but spread no further.`,
      )
      await recovery.close()
      const { name: _, ...unnamed } = settings
      const reviewed = await visitDevices({ ...unnamed, key: networkKey }, io, (visit) =>
        reviewMaps(visit, { ...settings, prompts }),
      )
      return Math.max(code, reviewed)
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      context.printError(error.message)
      return 1
    } finally {
      prompts.close()
      await recovery?.close()
    }
  })
}

/**
 * @returns the ids of the changes to void, or undefined if there is neither --drop nor a terminal
 *   to ask on.
 */
async function decide(
  { changes, absent }: Recovery,
  { drop, keep = [], without = [] }: RecoverSettings,
  { print, printJson, printError, warn, prompts }: VisitHooks & { readonly prompts: Prompts },
): Promise<string[] | undefined> {
  printJson({ event: 'gathered', time: Date.now(), absent, changes })
  if (absent.length > 0 && without.length > 0) {
    print(
      `Not reached: ${absent.join(', ')}. Changes of ${without.join(', ')} that only they have become void, also revocations.`,
    )
  }

  if (changes.length === 0) return []
  print(
    [
      `${without.join(', ')} has signed:`,
      ...changes.map(({ id, text }) => `  ${id.slice(0, ID_DIGITS)}  ${text}`),
    ].join('\n'),
  )

  const kept = idsOf(changes, keep)
  if (drop !== undefined) return droppedOf(changes, drop, kept)
  if (!prompts.isPerson) {
    printError(
      `nothing has changed: say which of these changes are not yours, as in ${ownCommand()} devices recover --drop none`,
    )
    return undefined
  }

  for (;;) {
    const words = splitList(
      await prompts.ask(`Which of these are not yours? Type ${CHOICES}. "except" may follow: `),
    ).flatMap((word) => word.split(/\s+/))
    try {
      const end = words.includes('except') ? words.indexOf('except') : words.length
      const stay = [...kept, ...idsOf(changes, words.slice(end + 1))]
      if (words.join('') !== '') return droppedOf(changes, words.slice(0, end), stay)
    } catch (error) {
      warn((error as Error).message)
    }
  }
}
