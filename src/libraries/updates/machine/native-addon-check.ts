// Refuses packages whose native addons cannot run on this machine. The first bytes of an addon name its system and its processor.

import type { Manifest } from '../../../../protocol/files/files.ts'
import { listOf } from '../../files/display-names.ts'
import type { FileStore } from '../../files/file-store.ts'
import { UsageError } from '../../kit.ts'
import { orAbsent } from './fs-helpers.ts'

/** An operating system and a processor, as in `process.platform` and `process.arch`. */
export interface Platform {
  readonly system: string
  readonly processor: string
}

/** Matches the path of a native addon. Captures the folder and the name of the innermost package. */
const ADDON = /^(.*\/node_modules\/((?:@[^/]+\/)?[^/]+))\/.+\.node$/
/** The platform suffix of a name such as `@img/sharp-linux-arm64`. Packages that differ only in this suffix are alternatives. */
const PLATFORM_ENDING = /[-/](?:linux|darwin|win32|android|freebsd).*/
const HEAD_BYTES = 1_024
const ELF = new Map([
  [3, 'ia32'],
  [21, 'ppc64'],
  [22, 's390x'],
  [40, 'arm'],
  [62, 'x64'],
  [183, 'arm64'],
  [243, 'riscv64'],
  [258, 'loong64'],
])
const MACH = new Map([
  [0x1000007, 'x64'],
  [0x100000c, 'arm64'],
])
const PE = new Map([
  [0x14c, 'ia32'],
  [0x8664, 'x64'],
  [0xaa64, 'arm64'],
])

/** @param folder holds the version's files. @throws UsageError if a package has only addons for other platforms. */
export async function refuseForeignAddons(
  store: FileStore,
  folder: string,
  { files }: Manifest,
  own: Platform,
): Promise<void> {
  const system = own.system === 'darwin' || own.system === 'win32' ? own.system : 'linux'
  const fits = (one: Platform): boolean =>
    one.system === system && [own.processor, 'universal'].includes(one.processor)
  const fitting = new Set<string>()
  const foreign = new Map<string, { name: string; path: string; targets: Set<string> }>()
  for (const file of files) {
    const [, path, name] = ADDON.exec(file.name) ?? []
    if (path === undefined || name === undefined) continue
    const family = path.slice(0, -name.length) + name.replace(PLATFORM_ENDING, '')
    const target = platformOf(await store.read(store.join(folder, file.name), 0, HEAD_BYTES))
    if (target === undefined || fits(target)) fitting.add(family)
    else {
      const found = foreign.get(family) ?? { name, path, targets: new Set() }
      foreign.set(family, found)
      found.targets.add(`${target.system}-${target.processor}`)
    }
  }
  const refused = []
  for (const [family, { name, path, targets }] of foreign) {
    if (fitting.has(family) || (await isForOtherSystems(store, store.join(folder, path), own)))
      continue
    refused.push({ name, reason: [...targets].join(', ') })
  }
  if (refused.length === 0) return
  throw new UsageError(
    `the native addons of ${listOf(refused)} cannot run on this machine, which is ${own.system}-${own.processor}: install these packages for it (npm install --os=${own.system} --cpu=${own.processor}), or build them on such a machine`,
  )
}

/** The platform in a binary's header. All ELF files count as `linux`. @returns undefined for an unknown format, which is accepted. */
function platformOf(start: Uint8Array): Platform | undefined {
  const head = new Uint8Array(HEAD_BYTES)
  head.set(start)
  const view = new DataView(head.buffer)
  const known = (system: string, processor: string | undefined): Platform | undefined =>
    processor === undefined ? undefined : { system, processor }
  const magic = view.getUint32(0)
  if (magic === 0x7f454c46) return known('linux', ELF.get(view.getUint16(18, head[5] !== 2)))
  if (magic === 0xcffaedfe) return known('darwin', MACH.get(view.getUint32(4, true)))
  if (magic === 0xcafebabe) return known('darwin', 'universal')
  const peAt = view.getUint32(60, true)
  const isPe = view.getUint16(0) === 0x4d5a && peAt + 6 <= HEAD_BYTES
  return isPe ? known('win32', PE.get(view.getUint16(peAt + 4, true))) : undefined
}

/** Whether a package is only for other operating systems, on any processor, like fsevents. Programs run without it here. */
async function isForOtherSystems(
  store: FileStore,
  folder: string,
  own: Platform,
): Promise<boolean> {
  const text = await orAbsent(store.disk.readFile(store.join(folder, 'package.json'), 'utf8'))
  try {
    const { os, cpu } = JSON.parse(text ?? '{}')
    const isOther = (one: string): boolean => one !== own.system && !one.startsWith('!')
    return cpu === undefined && os?.length > 0 && os.every(isOther)
  } catch {
    // A package with a damaged package.json is not exempt.
    return false
  }
}
