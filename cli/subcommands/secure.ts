// `lyre secure`: generates the key of a sealed (encrypted) network, and rotates it.

import { InvalidArgumentError, Option } from 'commander'
import { ownCommand } from '../../src/fleet/common/typed-commands.ts'
import {
  createNetworkKey,
  hideSecrets,
  readNetworkKey,
  replaceNetworkKey,
  saveNetworkKey,
  UsageError,
} from '../../src/index.ts'
import { formatDuration, parseDuration, withJson } from '../shared/flags.ts'
import { keyFileOf, missingKeyError, sealingAdvice } from '../shared/key-advice.ts'
import { KEY_FLAG, withKeyFile } from '../shared/key-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { perform } from '../shared/subcommand-runner.ts'
import { askYesOrNo } from '../terminal/prompts.ts'
import { refuseFirstKeyUnderSudo } from './keys/first-key.ts'

/** The flags of `lyre secure`. */
interface SecureSettings {
  readonly key?: string
  readonly json?: true
}

/** The flags of `lyre secure rotate`. */
interface RotateSettings extends SecureSettings {
  readonly now?: true
  /** In milliseconds. */
  readonly grace?: number
}

const DAY_MS = 86_400_000
/** The longest grace period. A person who says that no machine was lost gets it. */
const GRACE_MAX_MS = 7 * DAY_MS

/** Declares the flags and the action of `lyre secure`. */
export function declare(subcommand: Subcommand): void {
  withKeyFile(withJson(subcommand), KEY_FLAG).addHelpText(
    'after',
    `
Everybody with the key can read and say everything in the network, and be
anybody there, as with the password of a WiFi. All lyre commands of this user
use it from then on, and programs from their next start.

Run lyre secure on the first machine. To let another one in, run lyre pair there
and lyre pair --join on the other one. If a machine was lost, rotate the key.

Examples:
  lyre secure
  lyre pair
  lyre pair --join
  lyre secure rotate`,
  )
  subcommand.setAction(secure)
  const rotate = subcommand
    .command('rotate')
    .description('replace the key; machines that stay have to be paired again')
    .option('--now', 'end the old key at once, because a machine was lost')
    .addOption(
      new Option('--grace <duration>', 'still accept the old key for this long, at most 7d')
        .argParser(parseGrace)
        .conflicts('now'),
    ) as Subcommand
  withKeyFile(withJson(rotate), KEY_FLAG)
  rotate.setAction(replace)
}

function secure(settings: SecureSettings, io: ProcessIo): Promise<number> {
  return perform(settings, io, async ({ print, printJson }) => {
    refuseFirstKeyUnderSudo(settings, io)
    const file = keyFileOf(settings, io)
    const there = readNetworkKey(file)
    const key = there ?? (await createNetworkKey())
    if (there === undefined) saveNetworkKey(file, key)
    printJson({ reply: 'secure', file, publicKey: key.publicKey, isNew: there === undefined })
    const lyre = ownCommand()
    print(
      there === undefined
        ? `There is a key for a sealed network now, in ${hideSecrets(file)}.`
        : `There is a key already, in ${hideSecrets(file)}.`,
    )
    print('Programs that run without it stay open until you restart them.')
    print(sealingAdvice(file, io))
    print(`Let another machine in: ${lyre} pair here, and ${lyre} pair --join there.`)
    return 0
  })
}

function replace(settings: RotateSettings, io: ProcessIo): Promise<number> {
  return perform(settings, io, async ({ print, printJson, signal }) => {
    const file = keyFileOf(settings, io)
    const former = readNetworkKey(file)
    if (former === undefined)
      throw missingKeyError(file, `Create one with ${ownCommand()} secure`, io)
    const graceMs = settings.now ? 0 : (settings.grace ?? (await askForGrace(io, signal)))
    const key = await replaceNetworkKey(former, { acceptFormerMs: graceMs })
    saveNetworkKey(file, key)
    printJson({ reply: 'rotate', file, publicKey: key.publicKey, formerDays: graceMs / DAY_MS })
    print(
      `There is a new key in ${hideSecrets(file)}. Restart the programs of this machine that use it.`,
    )
    print(
      graceMs === 0
        ? 'They accept the old key until they restart, and not afterwards. Pair the machines that stay.'
        : `They accept the old key for ${formatDuration(graceMs)}, from any machine. Until then, pair the machines that stay.`,
    )
    return 0
  })
}

/** @throws UsageError if no person can be asked. */
async function askForGrace(io: ProcessIo, signal: AbortSignal): Promise<number> {
  const grace = formatDuration(GRACE_MAX_MS)
  const question = `Was a machine with the key lost or stolen? If not, the old key still works for ${grace}.`
  const isLost = await askYesOrNo(io, question, signal)
  if (isLost !== undefined) return isLost ? 0 : GRACE_MAX_MS
  throw new UsageError(
    `the key is unchanged: add --now if a machine was lost, or --grace ${grace} to accept the old key for that long`,
  )
}

function parseGrace(text: string): number {
  const ms = parseDuration(text)
  if (ms <= GRACE_MAX_MS) return ms
  throw new InvalidArgumentError(`It has to be at most ${formatDuration(GRACE_MAX_MS)}.`)
}
