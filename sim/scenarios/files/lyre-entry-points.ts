// Lyre's entry points for a program file: functions that would use the real machine use the
// simulated one, or fail the run. This is the only file of the simulator that imports the entry
// points, so that programs and their nodes use the same copy of Lyre.

import type { Disk } from '../../../src/host/host.ts'
import { startAsProgram } from '../../../src/host/system/signal-handling.ts'
import type * as Main from '../../../src/index.ts'
import type * as Files from '../../../src/libraries/files/index.ts'
import { listenerOf } from '../../../src/node/events/library-listeners.ts'
import { awaitedBy, noteSignal } from '../../../src/node/node-internals.ts'
import { withVariables } from '../../../src/node/options/environment-options.ts'
import { readVariable } from '../../../src/node/options/flag-options.ts'
import {
  findKey,
  locationOf,
  readKeyFile,
  writeKeyFile,
} from '../../../src/node/security/key-file.ts'
import { drawNetworkKey } from '../../../src/node/security/network-key.ts'
import { type Machine, refusing, refusingMembers, withMembers } from './process-interface.ts'

export { isCausedBySignal, isEndBySignal } from '../../../src/host/system/signal-handling.ts'

const ENTRIES: Readonly<Record<string, () => Promise<object>>> = {
  lyre: () => import('../../../src/index.ts'),
  'lyre/protocol': () => import('../../../protocol/index.ts'),
  'lyre/services': () => import('../../../src/libraries/services/index.ts'),
  'lyre/files': () => import('../../../src/libraries/files/index.ts'),
  'lyre/feeds': () => import('../../../src/libraries/feeds/index.ts'),
  'lyre/maps': () => import('../../../src/libraries/maps/index.ts'),
  'lyre/leaders': () => import('../../../src/libraries/leaders/index.ts'),
  'lyre/jobs': () => import('../../../src/libraries/jobs/index.ts'),
  'lyre/devices': () => import('../../../src/libraries/devices/index.ts'),
  'lyre/zeromq': () => import('../../../src/libraries/zeromq/index.ts'),
  'lyre/zeromq/v5-compat': () => import('../../../src/libraries/zeromq/v5-compat/index.ts'),
}

/** The functions that need the real machine. */
const REFUSED: ReadonlyMap<string, RegExp> = new Map([
  ['lyre', /^(createCollector|openPairing|pairWith|replaceNetworkKey)$/],
  ['lyre/files', /^(installVersion|listVersion)$/],
  ['lyre/devices', /^(initDevices|createInvitation|admitInvited|acceptInvitation|openRecovery)$/],
])

const loaded = new Map<string, object>()

/** The parts of a process that the main entry uses. */
export interface EntryParts {
  readonly process: NodeJS.Process
  readonly disk: Disk
}

/** Preloads the entry points among these modules, because a program loads them synchronously. */
export async function loadEntries(names: Iterable<string>): Promise<void> {
  const wanted = new Set(names)
  for (const [name, load] of Object.entries(ENTRIES)) {
    if (wanted.has(name) && !loaded.has(name)) loaded.set(name, { ...(await load()) })
  }
}

/** Calls updates() of `lyre/files`, which has to be loaded. */
export function followUpdates(...args: Parameters<typeof Files.updates>): void {
  const { updates } = loaded.get('lyre/files') as typeof Files
  updates(...args)
}

/**
 * An entry of Lyre. Each export of one that cannot be simulated, such as `lyre/web`, fails the run
 * when it is called.
 */
export function createEntry(name: string, machine: Machine, parts: EntryParts): object {
  const real = loaded.get(name)
  if (real === undefined) {
    const get = (_: object, key: string | symbol) =>
      typeof key === 'string' && /^(?!then$|__)/.test(key)
        ? refusing(machine, `${key}() of ${name}`)
        : undefined
    // esbuild copies the exports of a module, and keeps its prototype.
    return Object.create(new Proxy({}, { get }))
  }
  return withMembers(real, {
    ...refusingMembers(machine, name, real, (key) => REFUSED.get(name)?.test(key) === true),
    ...(name === 'lyre' && onMachine(real as typeof Main, machine, parts)),
  })
}

function onMachine(real: typeof Main, machine: Machine, parts: EntryParts): Partial<typeof Main> {
  const { host } = machine
  const userKeyFile = (variables: Main.Variables = parts.process.env) =>
    real.userKeyFile(variables)?.replaceAll('\\', '/')
  const userKey = () => {
    const file = userKeyFile()
    return file === undefined ? undefined : readKeyFile(host, file)
  }

  return {
    disk: parts.disk,
    userKeyFile,
    createLyre: (options = {}) => machine.createLyre(options),
    async startLyre(options = {}) {
      const { process } = parts
      const lyre = machine.createLyre(options, (all) => withVariables(all, process.env, userKey))
      await startAsProgram(
        lyre,
        { listen: listenerOf(lyre), noteSignal, awaitedBy },
        options,
        process,
      )
      return lyre
    },
    savedNetworkKey() {
      const key =
        readVariable(parts.process.env, 'LYRE_KEY_FILE') ?? userKey() ?? machine.networkKey()
      return typeof key === 'string' ? findKey(host, key) : key
    },
    createNetworkKey: async () => drawNetworkKey(await host.ciphers()),
    readNetworkKey: (path) => readKeyFile(host, path),
    saveNetworkKey: (path, key) => writeKeyFile(host.storage, path, key),
    savePrivateFile(path, text) {
      const { folder, name } = locationOf(host.storage, path)
      folder.write(name, text, { isSecret: true })
    },
  }
}
