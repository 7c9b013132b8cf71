// `lyre secure`: generates the key of a sealed (encrypted) network, and rotates it.

import { ownCommand } from '../../src/fleet/common/typed-commands.ts'
import {
  createNetworkKey,
  hideSecrets,
  readNetworkKey,
  replaceNetworkKey,
  saveNetworkKey,
  UsageError,
} from '../../src/index.ts'
import { withJson } from '../shared/flags.ts'
import { keyFileOf, sealingAdvice } from '../shared/key-advice.ts'
import { KEY_FLAG, withKeyFile } from '../shared/key-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { perform } from '../shared/subcommand-runner.ts'

/** The flags of `lyre secure`. */
interface SecureSettings {
  readonly key?: string
  readonly json?: true
}

/** The flags of `lyre secure rotate`. */
interface RotateSettings extends SecureSettings {
  readonly now?: true
}

const DAY_MS = 86_400_000
/** How long the old key stays valid after a rotation. */
const FORMER_DAYS = 7

/** Declares the flags and the action of `lyre secure`. */
export function declare(subcommand: Subcommand): void {
  withKeyFile(withJson(subcommand), KEY_FLAG).addHelpText(
    'after',
    `
Everybody with the key can read and say everything in the network, and be
anybody there, as with the password of a WiFi. All lyre commands of this user
use it from then on.

Run lyre secure on the first machine. To let another one in, run lyre pair there
and lyre pair --join on the other one. If a machine was lost, rotate the key.

Examples:
  lyre secure
  lyre pair
  lyre pair --join
  lyre secure rotate --now`,
  )
  subcommand.setAction(secure)
  const rotate = subcommand
    .command('rotate')
    .description('replace the key; machines that stay have to be paired again')
    .option('--now', `end the old key at once, and not after ${FORMER_DAYS} days`) as Subcommand
  withKeyFile(withJson(rotate), KEY_FLAG)
  rotate.setAction(replace)
}

function secure(settings: SecureSettings, io: ProcessIo): Promise<number> {
  return perform(settings, io, async ({ print, printJson }) => {
    const file = keyFileOf(settings, io)
    const there = readNetworkKey(file)
    const key = there ?? (await createNetworkKey())
    if (there === undefined) saveNetworkKey(file, key)
    printJson({ reply: 'secure', file, publicKey: key.publicKey, isNew: there === undefined })
    const lyre = ownCommand()
    print(
      there === undefined
        ? `Your network is sealed now. Its key is in ${hideSecrets(file)}.`
        : `Your network is sealed already, with the key in ${hideSecrets(file)}.`,
    )
    print(sealingAdvice(file, io))
    print(`Let another machine in: ${lyre} pair here, and ${lyre} pair --join there.`)
    return 0
  })
}

function replace(settings: RotateSettings, io: ProcessIo): Promise<number> {
  return perform(settings, io, async ({ print, printJson }) => {
    const file = keyFileOf(settings, io)
    const former = readNetworkKey(file)
    if (former === undefined) {
      throw new UsageError(`there is no key in ${file}: create one with ${ownCommand()} secure`)
    }
    const days = settings.now ? 0 : FORMER_DAYS
    const key = await replaceNetworkKey(former, { acceptFormerMs: days * DAY_MS })
    saveNetworkKey(file, key)
    printJson({ reply: 'rotate', file, publicKey: key.publicKey, formerDays: days })
    print(
      `There is a new key in ${hideSecrets(file)}. Restart the programs of this machine that use it.`,
    )
    print(
      settings.now
        ? 'Restarted programs do not accept the old key any more. Pair the machines that stay.'
        : `They accept the old key for ${days} days. Until then, pair the machines that stay.`,
    )
    return 0
  })
}
