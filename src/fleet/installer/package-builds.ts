// The native packages that a machine has built for an application. Release folders link to them:
//
//   /opt/lyre/.native/APP/current -> PROCESSOR-ABI
//   /opt/lyre/.native/APP/PROCESSOR-ABI/NAME@VERSION/node_modules/NAME

import { mkdir, rmdir } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { VersionFacts } from '../../libraries/files/index.ts'
import {
  type MissingBuild,
  type NativeTarget,
  planNative,
} from '../../libraries/updates/deploy/native-plan.ts'
import { APPS } from '../../project/machine-paths.ts'
import { localStore } from '../common/versions.ts'
import type { Machine } from '../systemd/machine.ts'
import { installWithNpm } from './npm.ts'

const PLATFORM = {
  system: process.platform,
  processor: process.arch,
  abi: process.versions.modules,
  node: process.versions.node,
}
/** Many addons load only in one major version of Node.js, so each has its own builds. */
const RUNTIME = `${PLATFORM.processor}-${PLATFORM.abi}`

/** The platform of this Node.js, and the builds that it can use. */
export function nativeTargetOf(machine: Machine, app: string): NativeTarget {
  return { platform: PLATFORM, builds: idsIn(machine, `${buildsOf(app)}/${RUNTIME}`) }
}

/**
 * Shell lines that select the builds for the Node.js of a generation. They run before each program,
 * because an installation with another Node.js may have been interrupted or undone.
 */
export function selectBuildsScript(app: string): string {
  return `builds=${buildsOf(app)}
if [ -d $builds/${RUNTIME} ] && [ "$(readlink $builds/current)" != ${RUNTIME} ]; then
  ln -sfn ${RUNTIME} $builds/current
fi
`
}

/**
 * Adds builds, which no program uses until a version links to them.
 * @param needed the ids of all native packages of the coming version.
 * @returns a warning for each optional package that has failed.
 * @throws Error if another package fails. The machine is then as it was.
 */
export async function buildPackages(
  machine: Machine,
  app: string,
  missing: readonly MissingBuild[],
  needed: readonly string[],
): Promise<string[]> {
  const builds = buildsOf(app)
  const draft = `${builds}/draft`
  const warnings: string[] = []
  await machine.remove(draft)
  const created = (await mkdir(machine.at(draft), { recursive: true })) ?? machine.at(draft)
  try {
    for (const one of missing) {
      const folder = `${draft}/${one.name}@${one.version}`
      try {
        await build(machine, folder, one)
      } catch (error) {
        if (!one.isOptional) throw error
        await machine.remove(folder)
        const [cause] = (error as Error).message.split('\n')
        warnings.push(`the programs have to do without the optional ${one.name}: ${cause}`)
      }
    }

    await machine.run('sync', '--file-system', machine.at(draft))
    for (const id of idsIn(machine, draft)) {
      await machine.makeFolder(dirname(`${builds}/${RUNTIME}/${id}`))
      await machine.move(`${draft}/${id}`, `${builds}/${RUNTIME}/${id}`)
    }
    if (machine.list(builds).includes(RUNTIME)) await machine.link(`${builds}/current`, RUNTIME)
    await discardUnused(machine, app, needed, draft)
    return warnings
  } finally {
    await machine.remove(draft)
    await removeEmptyFolders(machine.at(builds), created)
  }
}

async function build(machine: Machine, folder: string, one: MissingBuild): Promise<void> {
  await installWithNpm(machine, folder, one)

  // npm also succeeds if it has skipped a script, or could not get an optional package.
  const machines = [{ platform: PLATFORM }]
  const [lacking] = (await planNative(localStore(), machine.at(folder), { machines })).missing
  if (lacking === undefined) return
  throw new Error(
    `npm has installed ${lacking.name}@${lacking.version} without an addon for ${PLATFORM.system}-${PLATFORM.processor}. If the package supports that, check there that sudo npm ping works, and that sudo npm config get ignore-scripts prints false`,
  )
}

/** Moves the builds that no stored version needs into `trash`, so that none is half deleted. */
async function discardUnused(
  machine: Machine,
  app: string,
  needed: readonly string[],
  trash: string,
): Promise<void> {
  const used = new Set([...needed, ...(await idsOfStoredVersions(machine, app))])
  const runtimes = machine.list(buildsOf(app)).filter((name) => /^\w+-\d+$/.test(name))
  const unused = runtimes.flatMap((runtime) => {
    const folder = `${buildsOf(app)}/${runtime}`
    return idsIn(machine, folder).flatMap((id) => (used.has(id) ? [] : `${folder}/${id}`))
  })
  for (const [index, path] of unused.entries()) await machine.move(path, `${trash}/${index}`)
}

async function idsOfStoredVersions(machine: Machine, app: string): Promise<string[]> {
  const [root] = (await machine.targetOf(`${APPS}/${app}`))?.split('/') ?? []
  if (!root?.startsWith('.lyre-')) return []
  const versions = machine.list(`${APPS}/${root}`).filter((name) => name.endsWith('.original'))
  return versions.flatMap((version) => {
    const text = machine.read(`${APPS}/${root}/${version}/${app}/.lyre-facts.json`)
    try {
      const { native = [] }: VersionFacts = JSON.parse(text ?? '{}')
      return native.map(({ id }) => id)
    } catch {
      // The updater also ignores a damaged file.
      return []
    }
  })
}

/** Removes a folder and its parents up to `outermost`, as far as they are empty. */
async function removeEmptyFolders(innermost: string, outermost: string): Promise<void> {
  for (let folder = innermost; folder.length >= outermost.length; folder = dirname(folder)) {
    await rmdir(folder).catch(() => {})
  }
}

function buildsOf(app: string): string {
  return `${APPS}/.native/${app}`
}

function idsIn(machine: Machine, folder: string): string[] {
  return machine
    .list(folder)
    .flatMap((name) =>
      name.startsWith('@') ? machine.list(`${folder}/${name}`).map((id) => `${name}/${id}`) : name,
    )
}
