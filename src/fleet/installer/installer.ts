// The installation steps that run on the target machine. Each is atomic, and they are ordered so
// that working services survive a power cut: a single rename switches the generation, which
// activates the new units and deactivates the obsolete ones.

import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, lstatSync } from 'node:fs'
import { createServer } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { disk } from '../../index.ts'
import {
  type InstallVersionOptions,
  installVersion,
  type PutAside,
} from '../../libraries/files/index.ts'
import type { MissingBuild } from '../../libraries/updates/deploy/native-plan.ts'
import type { Environment } from '../../node/options/flag-options.ts'
import type { Changes, Program, Settings } from '../../project/installed-settings.ts'
import {
  APPS,
  COMMAND,
  currentOf,
  INSTALLATIONS,
  INVITATION,
  identityFileOf,
  KEYS,
  STATES,
  stateFolderOf,
  UNITS,
  unitOf,
} from '../../project/machine-paths.ts'
import type { Findings, FoundUnit } from '../plan/findings.ts'
import { activeVersionOf } from '../systemd/active-version.ts'
import { findUnits, refuseForeign, settingsOf } from '../systemd/existing-units.ts'
import { readHeartbeats, readUntrusted } from '../systemd/heartbeats.ts'
import { saveKeptNodes } from '../systemd/kept-nodes.ts'
import { Machine, runCommand } from '../systemd/machine.ts'
import {
  addUser,
  canWriteAnyFile,
  programGidOf,
  unwritableWarnings,
} from '../systemd/program-user.ts'
import type { Services } from '../systemd/service-monitor.ts'
import { linkFileOf, unitsOf } from '../systemd/systemd-units.ts'
import { removeUnits, type UnitSite } from '../systemd/unit-switch.ts'
import { activate, findPrograms } from './activation.ts'
import { putCopyAside } from './copied-card.ts'
import { keptFilesOf } from './kept-files.ts'
import { join, type PairingCode, publicKeysOf, saveKey, shareKeys } from './keys.ts'
import { packageOf } from './lyre-package-files.ts'
import { buildPackages, nativeTargetOf } from './package-builds.ts'
import { clearDates, type Piece, writePieces } from './received-files.ts'
import {
  hasReplacementMark,
  markReplacement,
  type ProgramCrashes,
  readCrashCounts,
  removeReplacementMark,
} from './replacement-mark.ts'
import {
  needsCopyOfNode,
  nodesByAppOf,
  packageNamesOf,
  packagesByAppOf,
  readSettings,
  saveSecretIds,
  variablesOf,
  writeGeneration,
} from './runtime-folder.ts'
import { removeUndoRecord } from './undo-record.ts'

/** What applies to one run only, unlike the settings. */
export interface RunOptions {
  /** Keeps the active version in place of received files. */
  readonly isSettingsOnly?: boolean | undefined
  readonly version?: Pick<InstallVersionOptions, 'signature' | 'data' | 'replaces'>
  readonly isWithoutNode?: boolean | undefined
  readonly probationMs?: number
  /** Marks the machine as a new SD card, until confirmReplacement() or a deploy. */
  readonly isReplacement?: boolean
}

/**
 * A marker file in the folder of received files. If it is missing, a later run of the installer has
 * deleted those files.
 */
const BEGUN = '.begun'
const PLACES = [APPS, KEYS, UNITS, STATES]
/** Matches the folders that one run of the installer creates. */
const RUN_FOLDER = /^[\da-f]{12}(\.incoming)?$/

/**
 * The installer of this process.
 * @throws Error unless it runs as root on Linux.
 */
export function createInstaller(
  app: string,
  { file, variables }: { readonly file: string; readonly variables: Environment },
): Installer {
  if (process.platform !== 'linux') throw new Error('only Linux with systemd is supported')
  if (process.getuid?.() !== 0) throw new Error('only root can install: run this with sudo')
  // The services read what root writes here, whatever umask sudo has.
  process.umask(0o022)
  const { SUDO_USER: user } = variables
  const options = { node: process.execPath, lyre: packageOf(file), hostName: hostname(), user }
  return new Installer(new Machine({ ...options, root: '', run: runCommand }), app)
}

/**
 * One run for one application. Arguments and results are JSON, because they may travel over ssh.
 */
export class Installer {
  readonly #machine: Machine
  readonly #app: string
  readonly #installFolder: string
  readonly #id = randomBytes(6).toString('hex')
  #prepared: Promise<void> | undefined
  #services: readonly Services[] = []

  constructor(machine: Machine, app: string) {
    this.#machine = machine
    this.#app = app
    this.#installFolder = `${INSTALLATIONS}/${app}`
  }

  /**
   * Inspects the machine without changing it.
   * @throws Error if another program uses the application's name.
   */
  async look(): Promise<Findings> {
    const machine = this.#machine
    const app = this.#app
    const found = findUnits(machine, app)
    refuseForeign(machine, app, found)
    const reasons = await Promise.all(PLACES.map((place) => disk.whyVolatile?.(machine.at(place))))
    const site = await this.#site()
    const settings: Changes = readSettings(machine, app) ?? settingsOf(app, found)
    return {
      hostName: machine.options.hostName,
      addresses: ownAddresses(),
      activeVersion: activeVersionOf(site),
      node: { path: machine.options.node, needsCopy: needsCopyOfNode(machine) },
      isBooted: site.isBooted,
      whyVolatile: reasons.find((reason) => reason !== undefined),
      native: nativeTargetOf(machine, app),
      keys: publicKeysOf(machine),
      keptFiles: keptFilesOf(machine, app),
      settings,
      units: found.map(({ name, author }) => ({ name, author })),
      links: linksOf(machine, found),
      withState: (settings.programs ?? [])
        .filter((one) => machine.list(stateFolderOf(app, one)).length > 0)
        .map(({ name }) => name),
      isRunning: (await findPrograms(site)).running.length > 0,
      hasReplacementMark: hasReplacementMark(site),
      packageNames: packageNamesOf(machine, app, settings.packageName),
      packagesByApp: packagesByAppOf(machine),
      nodesByApp: nodesByAppOf(machine),
    }
  }

  /** Those of the paths that do not exist. */
  async missing(paths: readonly string[]): Promise<string[]> {
    return paths.filter((path) => !existsSync(this.#machine.at(path)))
  }

  /**
   * Has npm install native packages, as buildPackages() describes.
   * @returns warnings.
   */
  build(missing: readonly MissingBuild[], needed: readonly string[]): Promise<string[]> {
    return this.#locked(() => buildPackages(this.#machine, this.#app, missing, needed))
  }

  async receive(pieces: readonly Piece[]): Promise<void> {
    this.#prepared ??= this.#locked(async () => {
      // First delete the files of interrupted runs, because the SD card may have no space for
      // another copy.
      await this.#tidy()
      await this.#machine.write(`${this.#incoming}/${BEGUN}`, '')
    })
    await this.#prepared
    writePieces(this.#machine.at(`${this.#incoming}/${this.#app}`), pieces)
  }

  saveKey(text: string, isOfOtherNetwork: boolean): Promise<void> {
    return saveKey(this.#machine, text, isOfOtherNetwork)
  }

  saveInvitation(text: string): Promise<void> {
    return this.#machine.write(INVITATION, text, 0o600)
  }

  /**
   * @param secrets the values that the ids stand for.
   * @throws Error if the machine has other ones by now.
   */
  saveSecretIds({ secrets, secretIds }: Pick<Settings, 'secrets' | 'secretIds'>): Promise<void> {
    return this.#locked(async () => {
      const saved = readSettings(this.#machine, this.#app)?.secrets
      if (JSON.stringify(saved) !== JSON.stringify(secrets))
        throw new Error(`another lyre install of ${this.#app} has changed its secrets meanwhile`)
      await saveSecretIds(this.#machine, this.#app, secretIds)
    })
  }

  /** Makes the node of each program take a new identity at its next start. */
  async dropIdentities(): Promise<void> {
    const { programs = [] } = readSettings(this.#machine, this.#app) ?? {}
    for (const program of programs) await this.#machine.remove(identityFileOf(this.#app, program))
  }

  /** Makes a copied SD card blank, as putCopyAside() describes. */
  putCopyAside(original: string, settings: Settings): Promise<void> {
    return this.#locked(async () => putCopyAside(await this.#site(), original, settings))
  }

  join(code: PairingCode, settings: Settings): Promise<void> {
    return join(this.#machine, code, variablesOf(this.#machine, this.#app, settings))
  }

  /**
   * Switches to the settings and the files that have arrived, and starts the services.
   * @returns warnings.
   * @throws as activate()
   */
  install(settings: Settings, options: RunOptions = {}): Promise<string[]> {
    const { isSettingsOnly, isWithoutNode = false, probationMs = 0 } = options
    const machine = this.#machine
    const app = this.#app
    return this.#locked(async () => {
      if (!isSettingsOnly && machine.read(`${this.#incoming}/${BEGUN}`) === undefined) {
        throw new Error(`another lyre install of ${app} has begun there meanwhile`)
      }
      await shareKeys(machine)
      await addUser(machine, app)
      await machine.run('sync', '--file-system', machine.at(KEYS))
      const isInvited = machine.read(INVITATION) !== undefined
      const installation = { app, settings, isInvited, groups: [...machine.groups().keys()] }
      const units = unitsOf(installation)
      await writeGeneration(machine, `${this.#installFolder}/${this.#id}`, installation)

      if (options.isReplacement) await markReplacement({ machine, app })

      const warnings: string[] = []
      const switchCode = async (trial?: () => Promise<void>): Promise<void> => {
        if (isSettingsOnly) return await trial?.()
        const folder = machine.at(`${this.#incoming}/${app}`)
        clearDates(folder)
        const version = await installVersion(folder, {
          ...options.version,
          to: machine.at(APPS),
          group: settings.group,
          programGid: programGidOf(machine, app),
          sharePackages: !canWriteAnyFile(settings),
          trial,
        })
        warnings.push(...version.warnings, ...describePutAside(version.putAside))
      }
      this.#services = await activate(await this.#site(), {
        generation: this.#id,
        units,
        settings,
        isWithoutNode,
        probationMs,
        switchCode,
      })

      warnings.push(...(await this.#linkCommand(app)))
      warnings.push(...(await unwritableWarnings(machine, app, settings)))
      // Skip the cleanup if this process runs from the former generation (with --local), because it
      // may still load files from there.
      if (!machine.options.lyre.startsWith(this.#installFolder)) await this.#tidy()

      return warnings
    })
  }

  /**
   * Waits until the services have started.
   * @returns the machine's IP addresses.
   * @throws Error if a service exits.
   */
  async settle(): Promise<string[]> {
    await Promise.all(this.#services.map((services) => services.settle()))
    return ownAddresses()
  }

  /**
   * @returns the end of the journal.
   * @throws Error if a service has ended.
   */
  async check(): Promise<string> {
    for (const services of this.#services) await services.check()
    const units = this.#machine.list(`${currentOf(this.#app)}/units`)
    return (await this.#services[0]?.journal(units)) ?? ''
  }

  /** The crashes that the updater has saved so far. */
  async crashes(): Promise<ProgramCrashes[]> {
    return readCrashCounts({ machine: this.#machine, app: this.#app })
  }

  /** An install has passed, so the machine is no new SD card any more. */
  confirmReplacement(): Promise<void> {
    return removeReplacementMark({ machine: this.#machine, app: this.#app })
  }

  /** Those of the units in which no node runs now. */
  async withoutNode(units: readonly string[]): Promise<string[]> {
    return units.filter((unit) => readHeartbeats(this.#machine, unit).nodes.length === 0)
  }

  /** Starts, stops or removes one copy of a program that moves. Its state stays. */
  async control(action: 'start' | 'stop' | 'remove', name: string): Promise<void> {
    if (action === 'remove') return await this.#removeProgram(name)
    await this.#machine.run('systemctl', action, unitOf(this.#app, this.#program(name)))
  }

  /** The files in which a program stores its maps. */
  async mapFiles(name: string): Promise<string[]> {
    return this.#machine.list(`${stateFolderOf(this.#app, this.#program(name))}/maps`)
  }

  /** Removes the services and Lyre. The application, its data and the keys stay. */
  remove(): Promise<void> {
    const machine = this.#machine
    const app = this.#app
    return this.#locked(async () => {
      await machine.remove(currentOf(app))
      await saveKeptNodes(machine, app, new Map())
      await removeReplacementMark({ machine, app })
      await removeUnits(await this.#site(), findUnits(machine, app))
      const apps = machine.list(INSTALLATIONS)
      await this.#linkCommand(apps.find((other) => machine.list(currentOf(other)).length > 0))
      await this.#tidy()
    })
  }

  /**
   * Deletes this run's received files, and its generation unless that has become the current one.
   */
  async close(): Promise<void> {
    const isCurrent = (await this.#machine.targetOf(currentOf(this.#app))) === this.#id
    await this.#machine.remove(this.#incoming)
    if (!isCurrent) await this.#machine.remove(`${this.#installFolder}/${this.#id}`)
  }

  /** Changes the settings, so that neither a boot nor a deploy starts the program again. */
  async #removeProgram(name: string): Promise<void> {
    const saved = readSettings(this.#machine, this.#app)
    if (!saved?.programs?.some((one) => one.name === name)) return

    await this.control('stop', name)
    const programs = saved.programs.filter((one) => one.name !== name)
    // Each generation needs its own installer.
    const installer = new Installer(this.#machine, this.#app)
    await installer.install({ ...saved, programs }, { isSettingsOnly: true })
  }

  #program(name: string): Program {
    const programs = readSettings(this.#machine, this.#app)?.programs
    return programs?.find((one) => one.name === name) ?? { name }
  }

  get #incoming(): string {
    return `${this.#installFolder}/${this.#id}.incoming`
  }

  /**
   * Points the command `lyre` to the copy of an application, or removes it.
   * @returns warnings.
   */
  async #linkCommand(app: string | undefined): Promise<string[]> {
    const machine = this.#machine
    const isOurs = (await machine.targetOf(COMMAND))?.startsWith(INSTALLATIONS)
    if (!isOurs && lstatSync(machine.at(COMMAND), { throwIfNoEntry: false })) {
      return [
        `${COMMAND} is another program, and stays: run ${currentOf(this.#app)}/lyre.sh status instead`,
      ]
    }
    if (app === undefined) await machine.remove(COMMAND)
    else await machine.link(COMMAND, `${currentOf(app)}/lyre.sh`)
    return []
  }

  async #tidy(): Promise<void> {
    const machine = this.#machine
    // The record of an interrupted trial must not outlive the generation that it would restore.
    await removeUndoRecord({ machine, app: this.#app })
    const current = await machine.targetOf(currentOf(this.#app))
    for (const name of machine.list(this.#installFolder)) {
      if (RUN_FOLDER.test(name) && name !== current)
        await machine.remove(`${this.#installFolder}/${name}`)
    }
  }

  async #site(): Promise<UnitSite> {
    const { output } = await this.#machine.attempt('systemctl', 'is-system-running')
    const isBooted = !['', 'offline', 'unknown'].includes(output.trim())
    return { machine: this.#machine, app: this.#app, isBooted }
  }

  /**
   * Runs `act` under a lock. The lock is an abstract socket, which disappears with its process, so
   * a power cut leaves no stale lock.
   */
  async #locked<Result>(act: () => Promise<Result>): Promise<Result> {
    // Containers and chroots can share these sockets, although each has its own files.
    const { dev, ino } = lstatSync(this.#machine.at('/'))
    const name = createHash('sha256').update(`${dev} ${ino} ${this.#app}`).digest('hex')
    const lock = createServer().listen(`\0lyre-install-${name}`)
    await once(lock, 'listening').catch(() => {
      throw new Error(
        `another lyre install of ${this.#app} runs there: try again when it has ended`,
      )
    })
    try {
      return await act()
    } finally {
      lock.close()
    }
  }
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
}

function linksOf(machine: Machine, units: readonly FoundUnit[]): Record<string, string> {
  const links: Record<string, string> = {}
  for (const { name } of units) {
    try {
      links[name] = readUntrusted(machine.at(linkFileOf(name))).trim()
    } catch {
      // The unit is no dashboard, or does not run.
    }
  }
  return links
}

function describePutAside([first, ...others]: readonly PutAside[]): string[] {
  if (first === undefined) return []
  const more = others.length === 0 ? '' : `; ${others.length} more were put aside`
  return [`the former ${first.name} is now ${first.path}${more}`]
}
