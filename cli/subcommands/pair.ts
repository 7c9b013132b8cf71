// `lyre pair`: shows a code on a machine that has the key of a sealed network. `lyre pair --join`
// gets the key with that code on another machine.

import { existsSync } from 'node:fs'
import type { WriteStream } from 'node:tty'
import { InvalidArgumentError } from 'commander'
import { sorted } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import { ownCommand } from '../../src/fleet/common/typed-commands.ts'
import {
  type Admitted,
  hideSecrets,
  looksLikeKey,
  type NetworkKey,
  openPairing,
  PairingError,
  type PairingNetwork,
  type PairWithOptions,
  pairWith,
  readNetworkKey,
  TimeoutError,
  UsageError,
} from '../../src/index.ts'
import {
  parseEndpoint,
  parsePort,
  readVariable,
  TEXT_OPTIONS,
  type TextSettings,
} from '../../src/node/options/flag-options.ts'
import { ownKeyFile, sudoKeyFiles } from '../../src/saved-key-file.ts'
import {
  formatDuration,
  parseDuration,
  parsePath,
  parseText,
  withJson,
  withName,
} from '../shared/flags.ts'
import { keyFileOf, missingKeyError, sealingAdvice } from '../shared/key-advice.ts'
import { KEY_FLAG, withKeyFile } from '../shared/key-flags.ts'
import { withPeer } from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import { NodeFlag, repeated, type Subcommand } from '../shared/subcommand.ts'
import { perform, type VisitHooks } from '../shared/subcommand-runner.ts'
import { defaultName } from '../shared/user-identity.ts'
import { control } from '../terminal/control-characters.ts'
import { formatCountdown } from '../terminal/durations.ts'
import { Prompts } from '../terminal/prompts.ts'
import { type ListSettings, withDescription, withDeviceKey } from './device-list/flags.ts'
import { visitDevices } from './device-list/list-change.ts'
import { acceptInvited, describeAdmitted, serveInvitation } from './devices/invitation.ts'
import { finishReplacement } from './devices/replacement.ts'
import { refuseFirstKeyUnderSudo } from './keys/first-key.ts'

/** The flags of `lyre pair`. */
interface PairSettings
  extends Pick<
    TextSettings,
    'name' | 'interface' | 'port' | 'mailboxPort' | 'connect' | 'scan' | 'deviceKey'
  > {
  readonly join?: true
  /** The name that the other machine shows. */
  readonly peer?: string
  /** --from, an alias of --peer. */
  readonly from?: string
  readonly replace?: true
  readonly as?: string
  readonly role?: readonly string[]
  readonly node?: readonly string[]
  readonly invitation?: string
  readonly key?: string
  /** Milliseconds. */
  readonly wait?: number
  readonly json?: true
}

const MEMBER_WAIT_MS = 300_000
const CATCH_UP_MS = 5_000
const WAIT_MAX_MS = 3_600_000

/** Declares the flags and the action of `lyre pair`. */
export function declare(subcommand: Subcommand): void {
  subcommand.option('--join', 'get the key from a machine that shows a code')
  subcommand.option('--as <name>', 'admit the other machine as a device with this name', parseText)
  withDescription(subcommand, 'with --as: ')
  subcommand.option(
    '--invitation <file>',
    'pair without a code, by a file of lyre devices invite',
    parsePath,
  )

  withPeer(subcommand, 'with --join: the name that the other machine shows beside its code', {
    alias: '--from <peer>',
  })
    .option(
      '--replace',
      'with --as: take the place of that broken device; with --join: replace the key in the file',
    )
    .option(
      '--wait <duration>',
      `how long to wait (default ${formatDuration(MEMBER_WAIT_MS)}; with --join 30s, or 2m with --scan)`,
      parseWait,
    )
    .addOption(new NodeFlag(TEXT_OPTIONS.interface, 'network interface: name, address or pattern'))
    .option('--port <port>', 'UDP port of both machines for this (default 5669)', parsePort)
    .addOption(new NodeFlag(TEXT_OPTIONS.mailboxPort, 'TCP port to listen at, or a range'))
    .option(
      '--connect <endpoint>',
      'seed address of the other machine, HOST:PORT',
      repeated(parseEndpoint),
    )
    .addOption(new NodeFlag(TEXT_OPTIONS.scan))
  withDeviceKey(withKeyFile(subcommand, KEY_FLAG))

  withJson(
    withName(
      subcommand,
      'with --join: what the other machine calls this one (default user@host, or host)',
    ),
  ).addHelpText(
    'after',
    `
A code works once. After a wrong one there is a new one, and ten wrong codes end
the pairing. Without a terminal, --join reads the code from standard input. With
--invitation, an owner waits for an hour, and --join until it is admitted.

Examples:
  lyre pair
  lyre pair --as pi-1 --role controller
  lyre pair --as pi-1 --replace
  lyre pair --invitation cards.invite
  lyre pair --join
  lyre pair --join --peer heron-violin --key /etc/lyre/network.key`,
  )
  subcommand.setAction(pair)
}

async function pair(settings: PairSettings, io: ProcessIo): Promise<number> {
  const { join, peer, from, replace, invitation, as } = settings
  // Without --join the key is only read, so it may be the key's text from a variable instead of a
  // path.
  const key = (join ? undefined : settings.key) ?? keyFileOf(settings, io)

  if (!join && peer !== undefined) {
    throw new UsageError(`${from === undefined ? '--peer' : '--from'} goes with --join`)
  }
  if (!join && replace && as === undefined)
    throw new UsageError('--replace goes with --join or --as')
  const described = (['as', 'role', 'node'] as const).find((flag) => settings[flag] !== undefined)
  if (described !== undefined && (join || invitation !== undefined)) {
    throw new UsageError(
      join
        ? `--${described} is for the machine of the owner, which shows the code: leave it out here`
        : `the invitation says what its machines become: give --${described} to ${ownCommand()} devices invite`,
    )
  }
  if (join) refuseFirstKeyUnderSudo(settings, io)

  const visitor = (): ListSettings => visitorOf({ ...settings, key }, io)
  if (!join && (as ?? invitation) !== undefined && hasDeviceFile({ ...settings, key })) {
    // Sync the device list first, because other owners may have used a name or revoked a key.
    const code = await visitDevices(visitor(), io, async () => 0)
    if (code !== 0) return code
  }

  const code = await perform(settings, io, async (context) => {
    try {
      if (invitation === undefined)
        return await (join ? receive : offer)({ ...settings, key }, context, io)
      const { deviceKey, wait, name } = settings
      const options = { networkKey: key, deviceKey, signal: context.signal, ...networkOf(settings) }
      return await (join
        ? acceptInvited(invitation, { ...options, name, replace, timeoutMs: wait }, context)
        : serveInvitation(invitation, { ...options, forMs: wait }, context))
    } catch (error) {
      if (!(error instanceof PairingError || error instanceof TimeoutError)) throw error
      context.printError(error.message)
      if (join && !settings.scan && error instanceof TimeoutError) {
        context.printError('if the access point drops broadcasts, add --scan')
      }
      return 1
    }
  })

  if (code !== 0 || as === undefined || !replace) return code
  const json = settings.json && { json: settings.json }
  return finishReplacement({ ...visitor(), ...json }, io, as)
}

type Found = PairSettings & { readonly key: string }

/** The flags for a node in the network of the devices. */
function visitorOf(settings: Found, io: ProcessIo): ListSettings {
  const { key, deviceKey, interface: wanted, scan } = settings
  // Take the network's port from the environment only, because in this subcommand --port is the
  // pairing port.
  const text = readVariable(io.variables ?? {}, TEXT_OPTIONS.port.variable)
  const port = text === undefined ? undefined : parsePort(text)
  return { key, deviceKey, interface: wanted, scan, port, wait: CATCH_UP_MS } as ListSettings
}

/** Shows codes until a machine has joined. */
async function offer(
  settings: Found,
  { network, signal, output, print, printJson }: VisitHooks,
  io: ProcessIo,
): Promise<number> {
  const { key, wait: forMs = MEMBER_WAIT_MS } = settings
  if (!looksLikeKey(key) && readNetworkKey(key) === undefined) {
    const command = ownCommand()
    const advice = `Make one with ${command} secure, or get that of another machine with ${command} pair --join`
    throw missingKeyError(key, advice, io)
  }

  const endsAt = network.now + forMs
  const { as, role: roles, node: nodes, deviceKey, replace } = settings
  const device = { as, roles, nodes, deviceKey, replace }
  const pairing = await openPairing({
    networkKey: key,
    forMs,
    signal,
    ...device,
    ...networkOf(settings),
  })

  const { name } = pairing
  const isLive = !settings.json && (io.output as Partial<WriteStream>).isTTY === true
  let cancel = () => {}

  const show = () => {
    const { code } = pairing
    const leftMs = Math.max(0, Math.round(endsAt - network.now))
    const line = `  ${code.slice(0, 3)} ${code.slice(3)}   ${formatCountdown(leftMs)} left`
    if (isLive) {
      output.write(control('\r') + line + control('\x1b[K'))
      cancel = network.schedule(1_000, show)
    } else {
      print(line)
      printJson({ event: 'code', time: Date.now(), code, name, leftMs })
    }
  }

  const endLine = () => {
    cancel()
    if (isLive) output.write('\n')
  }

  if (as === undefined && hasDeviceFile(settings)) {
    print(
      'Without --as, the other machine gets only the network key, and does not become a device.',
    )
  }
  print('Run lyre pair --join on the other machine, and type this code there.')
  print(`If it asks which machine shows the code, answer ${name}.`)
  show()
  pairing.on('code', () => {
    endLine()
    print('That code is no longer valid: a wrong one was typed, or a machine left. The new code is')
    show()
  })

  const joined = await pairing.done.finally(endLine)
  const joinedName = sanitize(joined.name) || 'the other machine'
  printJson({
    event: 'joined',
    time: Date.now(),
    name: joinedName,
    ...(joined.device && { device: joined.device }),
  })
  print(
    joined.device
      ? `${describeAdmitted(joined.device)} is a device now.`
      : `${joinedName} has the key now.`,
  )
  return 0
}

/** Asks for the code, and saves the key. */
async function receive(
  settings: Found,
  { signal, print, printJson }: VisitHooks,
  io: ProcessIo,
): Promise<number> {
  const { key: file, replace } = settings
  const prompts = new Prompts(io, signal)
  const { isThere, formerKey } = inspectKeyFile(file)

  let device: Admitted | undefined
  try {
    if (isThere && !replace && !(await mayReplace(file, prompts))) return 1
    const onAdmitted = (admitted: Admitted): void => {
      device = admitted
    }
    const { publicKey } = await getKey({ ...settings, formerKey, onAdmitted }, prompts, signal)
    printJson({ event: 'paired', time: Date.now(), file, publicKey, ...(device && { device }) })
  } finally {
    prompts.close()
  }

  if (device !== undefined) print(`This machine is the device ${describeAdmitted(device)} now.`)
  else if (hasDeviceFile(settings)) {
    print(
      'This machine keeps its device key. In another network, an owner has to admit it with lyre pair --as NAME.',
    )
  }

  const isOwn = file === ownKeyFile(io.variables)
  const whose = file === sudoKeyFiles(io.variables)?.rootsFile ? ' of root' : ''
  const shown = hideSecrets(file)
  const use = isOwn
    ? `All commands${whose} use it from now on`
    : `Other commands use it with --key ${shown}`
  print(`This machine has the key of the network now, in ${shown}. ${use}: try lyre peers.`)
  print(sealingAdvice(file, io))
  if (isThere)
    print('Restart the programs of this machine: until then, they use the keys that they had.')
  return 0
}

function hasDeviceFile({ key, deviceKey = `${key}.device` }: Found): boolean {
  return existsSync(deviceKey)
}

/** Asks whether the existing key file may be overwritten. */
async function mayReplace(file: string, prompts: Prompts): Promise<boolean> {
  if (!prompts.isPerson) throw new UsageError(`${file} exists: --replace replaces the key in it`)
  const answer = await prompts.ask(`${hideSecrets(file)} has a key already. Replace it? (y/n) `)
  return /^y(es)?$/i.test(answer)
}

/** Whether there is a file to replace, and its key if it has one. */
function inspectKeyFile(file: string): {
  readonly isThere: boolean
  readonly formerKey: NetworkKey | undefined
} {
  try {
    const formerKey = readNetworkKey(file)
    return { isThere: formerKey !== undefined, formerKey }
  } catch {
    return { isThere: true, formerKey: undefined }
  }
}

/**
 * Runs the pairing. On a terminal, the user can retry a wrong code, and choose between several
 * machines.
 */
async function getKey(
  settings: Found & Pick<PairWithOptions, 'formerKey' | 'onAdmitted'>,
  prompts: Prompts,
  signal: AbortSignal,
): Promise<NetworkKey> {
  const {
    name = defaultName(),
    wait: timeoutMs,
    formerKey,
    key: saveTo,
    deviceKey,
    onAdmitted,
  } = settings

  let { peer: from } = settings
  let code = await askCode(prompts, 'Code on the other machine: ')

  for (;;) {
    try {
      const options = { name, timeoutMs, formerKey, signal, ...networkOf(settings) }
      return await pairWith(code, { ...options, from, saveTo, deviceKey, onAdmitted })
    } catch (error) {
      if (!(error instanceof PairingError)) throw error
      const { reason, names } = error
      if (reason === 'several') {
        const list = sorted(names).slice(0, 10).join(', ')
        if (!prompts.isPerson) {
          throw new UsageError(`several machines are pairing: choose one with --peer: ${list}`)
        }
        from = await prompts.ask(`Several machines show a code: ${list}. Which one is yours? `)
      } else if (reason === 'wrong-code' && prompts.isPerson) {
        code = await askCode(prompts, 'That code is wrong. The other machine now shows a new one: ')
      } else {
        throw error
      }
    }
  }
}

/** On a terminal, asks again until the answer has six digits. */
async function askCode(prompts: Prompts, question: string): Promise<string> {
  let code = await prompts.ask(question)
  while (prompts.isPerson && !/^\d{6}$/.test(code.replaceAll(/[\s-]/g, ''))) {
    code = await prompts.ask('A code has six digits, such as 482 913: ')
  }
  return code
}

function networkOf(settings: PairSettings): PairingNetwork {
  const { interface: wanted, port, mailboxPort, scan, connect } = settings
  return { interface: wanted, beaconPort: port, mailboxPort, scan, seeds: connect }
}

function parseWait(text: string): number {
  const ms = parseDuration(text)
  if (ms >= 1 && ms <= WAIT_MAX_MS) return ms
  throw new InvalidArgumentError('It has to be a duration from 1ms to 1h.')
}
