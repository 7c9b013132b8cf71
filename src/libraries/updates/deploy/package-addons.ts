// Finds out whether an installed package has native code, and on which platforms that runs.

import {
  HEAD_BYTES,
  PLATFORM_ENDING,
  type Platform,
  platformOf,
} from '../../../../protocol/updates/native-packages.ts'
import type { FileStore } from '../../files/file-store.ts'
import type { SourceEntry } from '../../files/source-tree.ts'
import type { Package } from './project-dependencies.ts'

/** The names of an addon's symbols lie near its start. */
const SYMBOL_BYTES = 2_000_000

/** Whether a package only carries the binaries of another, as `@img/sharp-linux-arm64` does. */
export function isPlatformPackage({ fields: { name, cpu } }: Package): boolean {
  return cpu !== undefined && PLATFORM_ENDING.test(String(name))
}

export function isAddon({ name, kind }: SourceEntry): boolean {
  return kind === 'file' && name.endsWith('.node')
}

/**
 * The platforms on which this copy of a package works. There are none if it was never built.
 * @param files the entries of each package of the project.
 * @returns undefined if a machine with Linux needs no native code for it.
 */
export async function platformsOf(
  store: FileStore,
  one: Package,
  files: ReadonlyMap<Package, readonly SourceEntry[]>,
): Promise<Platform[] | undefined> {
  if (isPlatformPackage(one) || !supportsLinux(one)) return undefined
  const { gypfile, optionalDependencies } = one.fields
  const entries = files.get(one) ?? []
  const addons = entries.filter(isAddon)
  const hasSources = gypfile !== false && entries.some(({ name }) => name === 'binding.gyp')
  const families = Object.keys(Object(optionalDependencies))
    .filter((name) => /[-/]linux-/.test(name))
    .map((name) => name.replace(PLATFORM_ENDING, ''))
  if (!hasSources && addons.length + families.length === 0) return undefined

  const isWebAssembly = ({ fields: { name } }: Package): boolean =>
    families.some((family) => String(name).startsWith(`${family}-wasm32`))
  if ([...files.keys()].some(isWebAssembly)) return undefined

  const platforms = [...one.dependencies.values()].filter(isPlatformPackage).flatMap(declaredBy)
  for (const addon of addons.filter(({ name }) => !isForMusl(name))) {
    const platform = platformOf(await store.read(addon.path, 0, HEAD_BYTES))
    // Machines accept an addon of an unknown format.
    if (platform === undefined) return undefined
    platforms.push({ ...platform, abi: await abiOf(store, addon, entries) })
  }

  // An addon without an ABI beside one that has it is a helper, like the test extension of SQLite.
  const isCompiledHere = addons.every(({ name }) => name.startsWith('build/'))
  const bound = platforms.filter(({ abi }) => abi !== undefined)
  return isCompiledHere && bound.length > 0 ? bound : platforms
}

function supportsLinux({ fields: { os = [] } }: Package): boolean {
  const systems = [os].flat().map(String)
  if (systems.includes('linux') || systems.includes('any')) return true
  return systems.every((system) => system.startsWith('!') && system !== '!linux')
}

/** Machines with systemd have glibc. */
function isForMusl(name: string): boolean {
  return name.includes('musl')
}

function declaredBy({ fields: { name, os, cpu } }: Package): Platform[] {
  if (isForMusl(String(name))) return []
  const processors = [cpu].flat().map(String)
  return [os]
    .flat()
    .flatMap((system) => processors.map((processor) => ({ system: String(system), processor })))
}

/** An addon that does not use Node-API loads only in the major version of Node.js that built it. */
async function abiOf(
  store: FileStore,
  addon: SourceEntry,
  entries: readonly SourceEntry[],
): Promise<string | undefined> {
  const start = await store.read(addon.path, 0, Math.min(addon.bytes, SYMBOL_BYTES))
  const symbols = new TextDecoder().decode(start)
  const [, abi] = /node_register_module_v(\d+)/.exec(symbols) ?? []
  if (abi !== undefined || !symbols.includes('node_module_register')) return abi

  const config = entries.find(({ name }) => name === 'build/config.gypi')
  const text = config === undefined ? '' : await store.disk.readFile(config.path, 'utf8')
  return /"node_module_version": (\d+)/.exec(text)?.[1]
}
