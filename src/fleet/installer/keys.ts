// The keys in /etc/lyre, and the Unix group that may read them.

import { chmod, chown, stat } from 'node:fs/promises'
import { NetworkKey, pairWith, readNetworkKey, saveNetworkKey } from '../../index.ts'
import { readSwitch, splitList } from '../../node/options/flag-options.ts'
import type { Variable } from '../../project/installed-settings.ts'
import { DEVICE_KEY, KEYS, NETWORK_KEY } from '../../project/machine-paths.ts'
import type { PublicKeys } from '../plan/findings.ts'
import { KEY_GROUP, type Machine } from '../systemd/machine.ts'

/** The code and the name that the owner's machine shows during a pairing. */
export interface PairingCode {
  readonly code: string
  readonly from: string
}

/** The pairing timeout of both sides. */
export const PAIRING_MS = 180_000

export function publicKeysOf(machine: Machine): PublicKeys {
  const idIn = (text = ''): string | undefined => /"publicKey":\s*"(\w+)"/.exec(text)?.[1]
  const own = machine.read(DEVICE_KEY)
  const next = machine.read(`${DEVICE_KEY}-next`)
  const isAdmitted = own?.includes('"network"')
  return {
    network: readNetworkKey(machine.at(NETWORK_KEY))?.publicKey,
    device: isAdmitted ? idIn(own) : undefined,
    offered: idIn(next ?? (isAdmitted ? undefined : own)),
  }
}

/**
 * Saves the network key.
 * @param isOfOtherNetwork whether the machine's device key belongs to another network, and is moved
 *   aside.
 */
export async function saveKey(
  machine: Machine,
  text: string,
  isOfOtherNetwork: boolean,
): Promise<void> {
  await machine.makeFolder(KEYS)
  const files = machine.list(KEYS).filter((name) => `${KEYS}/${name}`.startsWith(DEVICE_KEY))
  for (const name of isOfOtherNetwork ? files : []) {
    await machine.remove(`${KEYS}/former-${name}`)
    await machine.move(`${KEYS}/${name}`, `${KEYS}/former-${name}`)
  }
  saveNetworkKey(machine.at(NETWORK_KEY), NetworkKey.parse(text))
}

/**
 * Admits this machine as a device through an ordinary pairing, so that its secret key is generated
 * here and never transmitted.
 */
export async function join(
  machine: Machine,
  { code, from }: PairingCode,
  variables: readonly Variable[],
): Promise<void> {
  const values = new Map(variables)
  const wanted = values.get('LYRE_INTERFACE')
  const saveTo = machine.at(NETWORK_KEY)
  await machine.makeFolder(KEYS)
  await pairWith(code, {
    from,
    saveTo,
    formerKey: readNetworkKey(saveTo),
    timeoutMs: PAIRING_MS,
    interface: wanted === undefined ? undefined : splitList(wanted),
    scan: readSwitch(values.get('LYRE_SCAN') ?? '0'),
  })
}

/** Lets the services and the user read the keys. */
export async function shareKeys(machine: Machine): Promise<void> {
  const { user } = machine.options
  // Prefer systemd-sysusers, because groupadd refuses to run if a power cut has left its lock file
  // behind.
  const add = async (line: string, ...fallback: [string, ...string[]]): Promise<void> => {
    const { isOk } = await machine.attempt('systemd-sysusers', '--inline', line)
    if (!isOk) await machine.run(...fallback)
  }
  await add(`g ${KEY_GROUP} -`, 'groupadd', '--system', '--force', KEY_GROUP)
  if (user !== undefined) await add(`m ${user} ${KEY_GROUP}`, 'gpasswd', '--add', user, KEY_GROUP)
  const group = machine.groups().get(KEY_GROUP)
  if (group === undefined) throw new Error(`/etc/group lacks the group ${KEY_GROUP}`)
  const share = async (path: string): Promise<void> => {
    const status = await stat(machine.at(path))
    await chown(machine.at(path), status.uid, group)
    if (!status.isDirectory()) {
      return chmod(machine.at(path), path.includes('-list/') ? 0o644 : 0o640)
    }
    await chmod(machine.at(path), 0o755)
    const paths = machine.list(path).map((name) => `${path}/${name}`)
    for (const one of paths)
      if (one.startsWith(NETWORK_KEY) && !one.endsWith('.draft')) await share(one)
  }
  await share(KEYS)
}
