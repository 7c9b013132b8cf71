// Refuses packages whose native addons cannot run on this machine. The first bytes of an addon name
// its system and its processor.

import type { Manifest } from '../../../../protocol/files/files.ts'
import {
  HEAD_BYTES,
  PLATFORM_ENDING,
  type Platform,
  platformOf,
  runsOn,
} from '../../../../protocol/updates/native-packages.ts'
import { listOf } from '../../files/display-names.ts'
import type { FileStore } from '../../files/file-store.ts'
import { UsageError } from '../../kit.ts'
import { orAbsent } from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import { findBuilds } from './native-builds.ts'

/**
 * Matches the path of a native addon. Captures the folder and the name of the innermost package.
 */
const ADDON = /^(.*\/node_modules\/((?:@[^/]+\/)?[^/]+))\/.+\.node$/

/**
 * Packages whose names differ only in the platform are alternatives, so one of them has to fit.
 * @param folder holds the version's files.
 * @throws UsageError if a build is missing, or a package has only addons for other platforms.
 */
export async function checkAddons(
  root: InstallRoot,
  folder: string,
  manifest: Manifest,
  own: Platform | undefined,
): Promise<void> {
  const { store } = root
  const { missing, needless } = await findBuilds(root, folder, manifest)
  if (missing.length > 0) {
    throw new UsageError(
      `this machine has not built ${missing.join(', ')}: run lyre install for it with this version`,
    )
  }
  if (own === undefined) return

  const fitting = new Set<string>()
  const foreign = new Map<string, { name: string; path: string; targets: Set<string> }>()
  for (const file of manifest.files) {
    const [, path, name] = ADDON.exec(file.name) ?? []
    if (path === undefined || name === undefined) continue
    const family = path.slice(0, -name.length) + name.replace(PLATFORM_ENDING, '')
    const target = platformOf(await store.read(store.join(folder, file.name), 0, HEAD_BYTES))
    if (target === undefined || runsOn(target, own)) fitting.add(family)
    else if (!needless.has(path)) {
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
    `the native addons of ${listOf(refused)} cannot run on this machine, which is ${own.system}-${own.processor}: install these packages for it (npm install --os=${own.system} --cpu=${own.processor}), or let lyre install build them there`,
  )
}

/**
 * Whether a package is only for other operating systems, on any processor, like fsevents. Programs
 * run without it here.
 */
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
