// Decides which paths a release declares as application data, which all versions on a machine
// share.
// Spec: releases.md and signatures.md.

import { decodeManifest } from '../../../../protocol/files/files.ts'
import { DATA_MAX, isData, type Release } from '../../../../protocol/files/releases.ts'
import { UsageError } from '../../kit.ts'
import type { DeployHistory } from './deploy-history.ts'
import type { FolderSnapshot } from './snapshot.ts'

/** Paths, keyed by their name without the trailing `/`. */
type Paths = Map<string, string>

/**
 * Computes the `data` and `notData` paths of a new release.
 * @param warn called about paths that only machines outside `expect` report as data.
 * @throws UsageError if there are too many paths, or they conflict with those of earlier releases.
 */
export function dataOf(
  history: DeployHistory,
  snapshot: FolderSnapshot | undefined,
  warn: (text: string) => void,
): Pick<Release, 'data' | 'notData'> {
  const data = byName(history.data)
  const notData = byName(history.notData)
  const claimed = byName(history.claims.flatMap(({ paths }) => paths))
  for (const [name, path] of byName(snapshot?.data)) {
    data.set(name, path)
    notData.delete(name)
  }

  for (const [name, path] of byName(snapshot?.notData)) {
    if (![data, notData, claimed].some((paths) => paths.has(name))) {
      throw new UsageError(`${path} is no data path: leave it out of notData (--not-data)`)
    }
    notData.set(name, data.get(name) ?? path)
  }

  for (const { machine, paths } of history.claims) {
    const open = [...byName(paths)].filter(([name]) => !data.has(name) && !notData.has(name))
    if (open.length === 0 || snapshot === undefined) continue
    const unconfirmed = history.hasNamedMachines ? open : open.filter(shippedBy(snapshot))
    const warning = `${machine} has ${unconfirmed.map(([, path]) => path).join(', ')} as data, but no signed version says so: name each path as data ("data" in a project file, otherwise --data), or with --not-data`
    if (history.hasNamedMachines) warn(warning)
    else if (unconfirmed.length > 0) throw new UsageError(warning)
    else for (const [name, path] of open) data.set(name, path)
  }

  for (const name of notData.keys()) data.delete(name)
  const lists = { data: [...data.values()].sort(), notData: [...notData.values()].sort() }
  const [top] = lists.data.find((path) => !path.startsWith(`${snapshot?.name}/`))?.split('/') ?? []
  if (snapshot !== undefined && top !== undefined) {
    throw new UsageError(
      `the machines have the data of ${history.name} in the folder ${top}, and ${snapshot.name} would begin without it: deploy a link that is called ${top}`,
    )
  }

  if (Object.values(lists).every(isData)) return lists
  throw new UsageError(
    `a release has at most ${DATA_MAX.paths} data paths ("data" in a project file, otherwise --data), with ${DATA_MAX.length} characters together: name their folders`,
  )
}

function byName(paths: readonly string[] = []): Paths {
  return new Map(paths.map((path) => [path.replace(/\/$/, ''), path]))
}

/**
 * Tests whether the version ships files at a path. Updates skip data paths, so a false claim to
 * such a path could block new code.
 */
function shippedBy({ manifest }: FolderSnapshot): (path: [string, string]) => boolean {
  const { files, links } = decodeManifest(manifest)
  return ([top]) => [...files, ...links].some(({ name }) => `${name}/`.startsWith(`${top}/`))
}
