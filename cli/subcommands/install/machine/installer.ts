// The installation steps that run on the target machine. Each is atomic, and they are ordered so that working services survive a power cut:
// a single rename switches the generation, which activates the new units and deactivates the obsolete ones.

import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { lstatSync } from 'node:fs'
import { createServer } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { disk } from '../../../../src/index.ts'
import {
  installVersion,
  type MissingBuild,
  type NativeTarget,
  type Proof,
  type PutAside,
} from '../../../../src/libraries/files/index.ts'
import type { ProcessIo } from '../../../shared/process-io.ts'
import { saveKeptNodes } from '../health/kept-nodes.ts'
import { packageOf } from '../lyre-package-files.ts'
import type { Changes, Settings } from '../settings.ts'
import { type FoundUnit, findUnits, preserve, refuseForeign, settingsOf } from './existing-units.ts'
import {
  join,
  type PairingCode,
  type PublicKeys,
  publicKeysOf,
  saveKey,
  shareKeys,
} from './keys.ts'
import {
  APPS,
  COMMAND,
  currentOf,
  ENABLED,
  INSTALLATIONS,
  INVITATION,
  KEYS,
  Machine,
  runCommand,
  UNITS,
} from './machine.ts'
import { buildPackages, nativeTargetOf } from './package-builds.ts'
import { hasPrivateState, movePrivateState } from './private-state.ts'
import { addUser } from './program-user.ts'
import { clearDates, type Piece, writePieces } from './received-files.ts'
import { needsCopyOfNode, readSettings, variablesOf, writeGeneration } from './runtime-folder.ts'
import { Services } from './service-monitor.ts'
import { unitsOf, updatesUnitOf } from './systemd-units.ts'

/** What the installer finds before it changes anything. */
export interface Findings {
  readonly hostName: string
  readonly node: { readonly path: string; readonly needsCopy: boolean }
  /** False in an image that is being built. */
  readonly isBooted: boolean
  /** Why the next boot would lose an installation. */
  readonly whyVolatile: string | undefined
  readonly native: NativeTarget
  readonly keys: PublicKeys
  /** The settings that the application has now. */
  readonly settings: Changes
  readonly units: readonly Omit<FoundUnit, 'text'>[]
}

/** A marker file in the folder of received files. If it is missing, a later run of the installer has deleted those files. */
const BEGUN = '.begun'
const PLACES = [APPS, KEYS, UNITS, '/var/lib']
/** Matches the folders that one run of the installer creates. */
const RUN_FOLDER = /^[\da-f]{12}(\.incoming)?$/

/** The installer of this process. @throws Error unless it runs as root on Linux. */
export function createInstaller(app: string, { file, variables }: ProcessIo): Installer {
  if (process.platform !== 'linux') throw new Error('only Linux with systemd is supported')
  if (process.getuid?.() !== 0) throw new Error('only root can install: run this with sudo')
  // The services read what root writes here, whatever umask sudo has.
  process.umask(0o022)
  const { SUDO_USER: user } = variables
  const options = { node: process.execPath, lyre: packageOf(file), hostName: hostname(), user }
  return new Installer(new Machine({ ...options, root: '', run: runCommand }), app)
}

/** One run for one application. Arguments and results are JSON, because they may travel over ssh. */
export class Installer {
  readonly #machine: Machine
  readonly #app: string
  readonly #installFolder: string
  readonly #id = randomBytes(6).toString('hex')
  #prepared: Promise<void> | undefined
  #services: Services | undefined

  constructor(machine: Machine, app: string) {
    this.#machine = machine
    this.#app = app
    this.#installFolder = `${INSTALLATIONS}/${app}`
  }

  /** Inspects the machine without changing it. @throws Error if another program uses the application's name. */
  async look(): Promise<Findings> {
    const [machine, app] = [this.#machine, this.#app]
    const found = findUnits(machine, app)
    refuseForeign(machine, app, found)
    const reasons = await Promise.all(PLACES.map((place) => disk.whyVolatile?.(machine.at(place))))
    return {
      hostName: machine.options.hostName,
      node: { path: machine.options.node, needsCopy: needsCopyOfNode(machine) },
      isBooted: await this.#isBooted(),
      whyVolatile: reasons.find((reason) => reason !== undefined),
      native: nativeTargetOf(machine, app),
      keys: publicKeysOf(machine),
      settings: readSettings(machine, app) ?? settingsOf(app, found),
      units: found.map(({ name, author }) => ({ name, author })),
    }
  }

  /** Has npm install native packages, as buildPackages() describes. @returns warnings. */
  build(missing: readonly MissingBuild[], needed: readonly string[]): Promise<string[]> {
    return this.#locked(() => buildPackages(this.#machine, this.#app, missing, needed))
  }

  async receive(pieces: readonly Piece[]): Promise<void> {
    this.#prepared ??= this.#locked(async () => {
      // First delete the files of interrupted runs, because the SD card may have no space for another copy.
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

  join(code: PairingCode, settings: Settings): Promise<void> {
    return join(this.#machine, code, variablesOf(this.#machine, this.#app, settings))
  }

  /** Switches to the files that have arrived, and starts the services. @returns warnings. */
  install(settings: Settings, signature?: Proof | null, isWithoutNode = false): Promise<string[]> {
    const [machine, app] = [this.#machine, this.#app]
    return this.#locked(async () => {
      if (machine.read(`${this.#incoming}/${BEGUN}`) === undefined) {
        throw new Error(`another lyre install of ${app} has begun there meanwhile`)
      }
      const isBooted = await this.#isBooted()
      await shareKeys(machine)
      await addUser(machine, app)
      await machine.run('sync', '--file-system', machine.at(KEYS))
      const isInvited = machine.read(INVITATION) !== undefined
      const installation = { app, settings, isInvited, groups: [...machine.groups().keys()] }
      const units = unitsOf(installation)
      await writeGeneration(machine, `${this.#installFolder}/${this.#id}`, installation)
      if (isBooted) await machine.attempt('systemctl', 'stop', updatesUnitOf(app))
      const warnings: string[] = []
      try {
        const options = {
          to: machine.at(APPS),
          group: settings.group,
          signature: signature ?? undefined,
        }
        const folder = machine.at(`${this.#incoming}/${app}`)
        clearDates(folder)
        const version = await installVersion(folder, options)
        warnings.push(...version.warnings, ...describePutAside(version.putAside))
        await this.#switchTo(units, isBooted)
      } catch (error) {
        if (isBooted) await machine.attempt('systemctl', 'start', updatesUnitOf(app))
        throw error
      }
      warnings.push(...(await this.#linkCommand(app)))
      if (isBooted) {
        await machine.run('systemctl', 'daemon-reload')
        this.#services = new Services(machine, {
          app,
          units: [...units.keys()],
          settings,
          isExempt: isWithoutNode,
        })
        await this.#services.restart()
      }
      // Skip the cleanup if this process runs from the former generation (with --local), because it may still load files from there.
      if (!machine.options.lyre.startsWith(this.#installFolder)) await this.#tidy()

      return warnings
    })
  }

  /** Waits until the services have started. @returns the machine's IP addresses. @throws Error if a service exits. */
  async settle(): Promise<string[]> {
    await this.#services?.settle()
    return Object.values(networkInterfaces()).flatMap((all = []) =>
      all.map(({ address }) => address),
    )
  }

  /** @returns the end of the journal. @throws Error if a service has ended. */
  async check(): Promise<string> {
    await this.#services?.check()
    return (await this.#services?.journal()) ?? ''
  }

  /** Removes the services and Lyre. The application, its data and the keys stay. */
  remove(): Promise<void> {
    const [machine, app] = [this.#machine, this.#app]
    return this.#locked(async () => {
      const isBooted = await this.#isBooted()
      await machine.remove(currentOf(app))
      await saveKeptNodes(machine, app, new Map())
      await this.#removeUnits(findUnits(machine, app), isBooted)
      if (isBooted) await machine.run('systemctl', 'daemon-reload')
      const apps = machine.list(INSTALLATIONS)
      await this.#linkCommand(apps.find((other) => machine.list(currentOf(other)).length > 0))
      await this.#tidy()
    })
  }

  /** Deletes this run's received files, and its generation unless that has become the current one. */
  async close(): Promise<void> {
    const isCurrent = (await this.#machine.targetOf(currentOf(this.#app))) === this.#id
    await this.#machine.remove(this.#incoming)
    if (!isCurrent) await this.#machine.remove(`${this.#installFolder}/${this.#id}`)
  }

  get #incoming(): string {
    return `${this.#installFolder}/${this.#id}.incoming`
  }

  async #switchTo(units: ReadonlyMap<string, string>, isBooted: boolean): Promise<void> {
    const [machine, app] = [this.#machine, this.#app]
    const found = findUnits(machine, app)
    const write = async ([name, text]: readonly [string, string]): Promise<void> => {
      const former = found.find((unit) => unit.name === name)
      if (former?.author === 'hand') await preserve(machine, app, former, true)
      await machine.write(`${UNITS}/${name}`, text)
      await machine.link(`${ENABLED}/${name}`, `${UNITS}/${name}`)
    }
    const running = machine.list(`${currentOf(app)}/units`)
    const isInUse = ([name]: readonly [string, string]): boolean =>
      running.includes(name) || found.some((unit) => unit.name === name && unit.author === 'hand')
    for (const unit of units) if (!isInUse(unit)) await write(unit)
    if (hasPrivateState(machine, app)) {
      for (const { name } of isBooted ? found : []) await machine.attempt('systemctl', 'stop', name)
      await movePrivateState(machine, app)
    }
    await machine.link(currentOf(app), this.#id)
    for (const unit of units) if (isInUse(unit)) await write(unit)
    await this.#removeUnits(
      found.filter(({ name }) => !units.has(name)),
      isBooted,
    )
  }

  async #removeUnits(units: readonly FoundUnit[], isBooted: boolean): Promise<void> {
    const machine = this.#machine
    for (const unit of units) {
      if (unit.author === 'hand') await preserve(machine, this.#app, unit, false)
      await machine.remove(`${ENABLED}/${unit.name}`)
      if (isBooted && !unit.name.endsWith('@.service'))
        await machine.attempt('systemctl', 'stop', unit.name)
      await machine.remove(`${UNITS}/${unit.name}`)
    }
  }

  /** Points the command `lyre` to the copy of an application, or removes it. @returns warnings. */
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
    const current = await machine.targetOf(currentOf(this.#app))
    for (const name of machine.list(this.#installFolder)) {
      if (RUN_FOLDER.test(name) && name !== current)
        await machine.remove(`${this.#installFolder}/${name}`)
    }
  }

  async #isBooted(): Promise<boolean> {
    const { output } = await this.#machine.attempt('systemctl', 'is-system-running')
    return !['', 'offline', 'unknown'].includes(output.trim())
  }

  /** Runs `act` under a lock. The lock is an abstract socket, which disappears with its process, so a power cut leaves no stale lock. */
  async #locked<Result>(act: () => Promise<Result>): Promise<Result> {
    const name = createHash('sha256').update(this.#machine.at(this.#installFolder)).digest('hex')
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

function describePutAside([first, ...others]: readonly PutAside[]): string[] {
  if (first === undefined) return []
  const more = others.length === 0 ? '' : `; ${others.length} more were put aside`
  return [`the former ${first.name} is now ${first.path}${more}`]
}
