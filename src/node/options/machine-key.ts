// Gives a node the key of its machine, so that it does not run in the clear by mistake.

import { isLoopback } from '../../../protocol/base/addresses.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { readKeyFile } from '../security/key-file.ts'
import type { NetworkKey } from '../security/network-key.ts'
import { hasRunSealed } from '../security/sealed-mark.ts'
import {
  DEV_NETWORK_VARIABLE,
  type Environment,
  readSwitch,
  readVariable,
  refuseStrayKey,
  TEXT_OPTIONS,
} from './flag-options.ts'
import type { LyreOptions } from './options.ts'
import { copyNodeOptions, resolveOptions } from './settings.ts'

/** The entries of the option `interface` that can match only loopback. */
const LOOPBACK_PATTERN =
  /^(127\.[\d.*?]+(\/([89]|[1-3]\d))?|::1(\/128)?|lo0?|Loopback Pseudo-Interface \d+)$/
const WAYS_TO_OPEN = 'networkKey: false, --open or LYRE_OPEN=1'

/** The process in which a node is created. */
export interface KeyPlaces {
  readonly host: Pick<Host, 'storage' | 'clock'>
  readonly variables: Environment
  /** The file of `lyre secure` that nodes read. Undefined without a home folder. */
  readonly userKeyFile: () => string | undefined
  /** For root: the key file of the user who owns the main file of the program, if it exists. */
  readonly findOwnerKey: () => Readonly<Record<'owner' | 'main' | 'file', string>> | undefined
}

/**
 * Adds the key of the machine to options that neither give a key nor choose an open network.
 * @param listen another endpoint at which the owner of the node listens.
 * @throws UsageError as readUserKey() does, or if there is no key for a state folder that has run
 *   sealed.
 */
export function withMachineKey(
  given: LyreOptions,
  places: KeyPlaces,
  listen?: string,
): LyreOptions {
  const { host, variables } = places
  const options = copyNodeOptions(given)
  if (options.networkKey !== undefined) return options
  if (readSwitch(readVariable(variables, 'LYRE_OPEN') ?? '0'))
    return { ...options, networkKey: false }

  const { interfaces, state } = resolveOptions(options)
  const wasSealed = state !== undefined && hasRunSealed(host.storage.folder(state))
  const endpoints = [listen, options.gossipBind, options.advertise]
    .concat(options.seeds, options.gossipConnect)
    .filter((endpoint) => endpoint !== undefined)
  const isLocal = hasOnlyLoopback(interfaces) && endpoints.every(isLocalEndpoint)
  if (isLocal && !wasSealed && !variables[DEV_NETWORK_VARIABLE]) return options

  const networkKey = readVariable(variables, TEXT_OPTIONS.key.variable) ?? readUserKey(places)
  if (networkKey !== undefined) {
    const deviceKey = options.deviceKey ?? readVariable(variables, TEXT_OPTIONS.deviceKey.variable)
    return { ...options, networkKey, deviceKey }
  }

  refuseStrayKey(variables)
  if (!wasSealed) return options
  const file = places.userKeyFile() ?? 'the home folder, which this user lacks'
  throw new UsageError(
    `the state folder ${state} has run in a sealed network, but there is no key in LYRE_KEY_FILE or in ${file}. Under sudo or with another HOME, name the file of the key in LYRE_KEY_FILE. To run in the clear, use ${WAYS_TO_OPEN}`,
  )
}

/**
 * The key that `lyre secure` has saved, if there is one.
 * @throws UsageError if it cannot be read, as under `node --permission`, or if root has none and
 *   the owner of the program has one.
 */
export function readUserKey(places: KeyPlaces): NetworkKey | undefined {
  const key = readSavedKey(places)
  const other = key === undefined ? places.findOwnerKey() : undefined
  if (other === undefined) return key

  const { owner, main, file } = other
  throw new UsageError(
    `root has no network key, but ${owner}, who owns ${main}, has one. To use it, set LYRE_KEY_FILE=${file}. To run in the clear, use ${WAYS_TO_OPEN}`,
  )
}

function readSavedKey({ host, userKeyFile }: KeyPlaces): NetworkKey | undefined {
  try {
    const file = userKeyFile()
    return file === undefined ? undefined : readKeyFile(host, file)
  } catch (error) {
    const { message, cause } = error as Error
    const advice = `Let the program read a key there, or run in the clear with ${WAYS_TO_OPEN}`
    throw new UsageError(`${message}. ${advice}`, { cause })
  }
}

function hasOnlyLoopback(interfaces: readonly string[]): boolean {
  const wanted = interfaces.filter((pattern) => !pattern.startsWith('!'))
  return wanted.length > 0 && wanted.every((pattern) => LOOPBACK_PATTERN.test(pattern))
}

function isLocalEndpoint(endpoint: string): boolean {
  const host = /^(?:tcp:\/\/)?\[?(.*?)\]?(?::[\d*]+)?$/.exec(endpoint)?.[1] ?? ''
  return endpoint.startsWith('inproc://') || host === 'localhost' || isLoopback(host)
}
