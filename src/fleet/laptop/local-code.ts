// Reads the application on this computer, as each machine would get it.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { VersionEntry } from '../../libraries/files/index.ts'
import { planNative } from '../../libraries/updates/deploy/native-plan.ts'
import { listContents } from '../../libraries/updates/deploy/version-listing.ts'
import { filesOnLoopback, filesWithNode, findMain } from '../../project/app-programs.ts'
import { filesOf, merge } from '../../project/installed-settings.ts'
import { APPS } from '../../project/machine-paths.ts'
import { findPackageJson } from '../../project/package-json.ts'
import { typeScriptNeedOf } from '../../project/typescript-needs.ts'
import { localStore } from '../common/versions.ts'
import type { Findings } from '../plan/findings.ts'
import type { ProgramText, SeenMachine, SeenSource, SeenVersion } from '../plan/seen.ts'
import type { Wanted, WantedMachine } from '../plan/wanted.ts'
import { readLocalSecrets } from './local-secrets.ts'
import type { Operator } from './operator.ts'
import { reviewPaths, reviewProjectPaths } from './path-review.ts'

const OWN_SCRIPT = /^(?!node_modules\/).*\.[cm]?[jt]s$(?<!\.d\.[cm]?ts)/

const IMPORTS_LYRE = /\b(?:from|import|require)\s*\(?\s*['"]lyre(?:\/[\w-]+)?['"]/

type Listing = Pick<SeenVersion, 'native' | 'facts' | 'entries'>

export class LocalCode {
  readonly source: SeenSource
  readonly #wanted: Wanted
  readonly #signal: AbortSignal
  /** Most machines of a fleet get the same files, which are then listed once. */
  readonly #listings = new Map<string, Promise<Listing>>()

  constructor(wanted: Wanted, { signal, variables }: Pick<Operator, 'signal' | 'variables'>) {
    const { folder, project } = wanted
    this.#wanted = wanted
    this.#signal = signal
    this.source = {
      packageName: findPackageJson(folder)?.name,
      main: findMain(folder),
      secrets: project ? readLocalSecrets(join(project.root, '.env'), variables) : new Map(),
    }
  }

  /** All files that a program of this machine may run, whatever the plan decides. */
  candidatesFor({ stated }: WantedMachine, { settings }: Findings): string[] {
    const { main } = this.source
    const ofProject = this.#wanted.project?.programs.map(({ command: [file = ''] }) => file)
    return (
      ofProject ?? [
        'main.js',
        ...main,
        ...filesOf(merge({ main }, settings, stated)),
        ...filesOf(merge(stated)),
      ]
    )
  }

  /** @throws Error if files of this computer would replace those of the machine. */
  async pathsFor(
    { stated, described }: WantedMachine,
    findings: Findings,
  ): Promise<SeenMachine['paths']> {
    const { folder, order } = this.#wanted
    const warnings: string[] = []
    const context = {
      folder,
      signal: this.#signal,
      warn: (line: string) => void warnings.push(line),
    }
    const exclude = described
      ? await reviewProjectPaths(context, findings, described.project.exclude)
      : await reviewPaths({ ...context, flags: { ...order, exclude: stated.exclude } }, findings)
    return { exclude, warnings }
  }

  /** @throws UsageError if a file or a package cannot travel. */
  async versionFor(
    findings: Findings,
    exclude: readonly string[],
    { files, needsLyre }: { readonly files: readonly string[]; readonly needsLyre: boolean },
  ): Promise<SeenVersion> {
    const { folder, project } = this.#wanted
    const key = JSON.stringify([findings.native, exclude])
    const listed = this.#listings.get(key) ?? this.#list(findings, exclude)
    this.#listings.set(key, listed)
    const listing = await listed

    const isFirstByFlags = findings.units.length === 0 && project === undefined
    return {
      ...listing,
      filesWithoutLyre: needsLyre ? filesWithoutLyre(folder, listing.entries) : [],
      texts: new Map(files.map((file) => [file, readProgramText(folder, file)])),
      warnings: isFirstByFlags ? envFileWarnings(this.#wanted) : [],
    }
  }

  async #list(findings: Findings, exclude: readonly string[]): Promise<Listing> {
    const { folder } = this.#wanted
    const signal = this.#signal
    const native = await planNative(localStore(), folder, {
      machines: [findings.native],
      exclude,
      signal,
    })
    const facts = { ...this.#wanted.facts, ...native.facts, exclude }
    return {
      native,
      facts,
      entries: await listContents(localStore(), folder, { exclude, facts, signal }),
    }
  }
}

function readProgramText(folder: string, file: string): ProgramText {
  return {
    startsNode: filesWithNode(folder, [file]).length > 0,
    isOnLoopback: filesOnLoopback(folder, [file]).length > 0,
    typeScript: typeScriptNeedOf(folder, file),
  }
}

/** The files that import Lyre, if that stays behind as a development dependency. */
export function filesWithoutLyre(folder: string, entries: readonly VersionEntry[]): string[] {
  if (!findPackageJson(folder)?.devDependencies.includes('lyre')) return []
  if (entries.some(({ name }) => name === 'node_modules/lyre')) return []
  return entries
    .filter(({ name }) => OWN_SCRIPT.test(name))
    .filter((entry) => entry.kind === 'file' && IMPORTS_LYRE.test(readFileSync(entry.path, 'utf8')))
    .map(({ name }) => name)
}

/** Warns if the project has a `.env` outside the folder, which therefore does not travel. */
export function envFileWarnings({ app, folder }: Pick<Wanted, 'app' | 'folder'>): string[] {
  const path = join(findPackageJson(folder)?.folder ?? folder, '.env')
  if (!existsSync(path) || existsSync(join(folder, '.env'))) return []
  return [
    `${path} stays on this computer, because it is outside ${folder}: if the programs need its variables, add --env NAME=VALUE, or write ${APPS}/${app}/.env on the machine`,
  ]
}
