// One run of `lyre dev`: builds and starts the project, and again after each edit.

import { relative } from 'node:path'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import { andMore } from '../../../protocol/base/short-lists.ts'
import { hideSecrets } from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { readProject } from '../../../src/project/read.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { buildProject } from '../../shared/project-build.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { Colours } from '../../terminal/colours.ts'
import { colourDepth } from '../../terminal/terminal.ts'
import { Dashboard } from './dashboard.ts'
import { createDataFolders } from './data-folders.ts'
import { forgetExpectedPeers, updateDeviceList } from './device-list.ts'
import { startProcess } from './guarded-process.ts'
import { prepareLaunches } from './launches.ts'
import { formatLine } from './output-lines.ts'
import { fingerprintPrograms } from './page-files.ts'
import { SourceChanges } from './source-changes.ts'
import { type Sources, scanSources } from './source-files.ts'
import { Supervisor } from './supervisor.ts'
import { executeLine, TYPING_HELP } from './typed-commands.ts'

const POLL_MS = 250
/** In a large project, the pause between scans is this many times as long as a scan. */
const PAUSE_FACTOR = 20

export interface SessionSettings {
  readonly with?: readonly string[]
  readonly listen?: number
}

export class DevSession {
  readonly #settings: SessionSettings
  readonly #io: ProcessIo
  readonly #hooks: VisitHooks
  readonly #supervisor: Supervisor
  readonly #dashboard: Dashboard
  readonly #changes: SourceChanges
  readonly #colours = new Colours(colourDepth())
  /** The last valid version of the file. */
  #project: Project
  /** The version of the file that the list of devices follows. */
  #listed: Project | undefined
  /** The notes of the last start. Undefined before the first one. */
  #notes: readonly string[] | undefined
  /** The fingerprint of the running programs. Undefined if the next build has to restart them. */
  #fingerprint: object | undefined
  #isRestartWanted = false

  constructor(project: Project, settings: SessionSettings, io: ProcessIo, hooks: VisitHooks) {
    this.#project = project
    this.#settings = settings
    this.#io = { ...io, signal: hooks.signal }
    this.#hooks = hooks

    const print = (text: string): void => this.#print(text)
    this.#dashboard = new Dashboard(settings.listen, print)
    this.#supervisor = new Supervisor({
      print,
      schedule: (ms, callback) => hooks.network.schedule(ms, callback),
      start: (launch) => startProcess(launch, io.file, (line) => this.#print(line, launch.name)),
    })
    this.#changes = new SourceChanges(scanSources(project), (paths) =>
      print(
        `the build or a program seems to write ${this.#formatPaths(paths)}, so nothing restarts. If that was you, type "restart"`,
      ),
    )
  }

  /** @throws the reason of the signal, or the error that has prevented the first start. */
  async run(): Promise<never> {
    const lines = createInterface({ input: this.#io.input, terminal: false })
    // Under nohup, the input cannot be read. The programs run without it.
    this.#executeLines(lines).catch(() => {})
    try {
      for (;;) {
        if (await this.#build()) await this.#restart()
        await this.#waitForEdit()
      }
    } finally {
      lines.close()
      this.#io.input.destroy()
      await Promise.all([this.#supervisor.replace([]), this.#dashboard.close()])
    }
  }

  async #executeLines(lines: AsyncIterable<string>): Promise<void> {
    const rebuild = (): void => {
      this.#isRestartWanted = true
    }
    for await (const line of lines)
      for (const answer of await executeLine(line, this.#supervisor, rebuild)) this.#print(answer)
  }

  /** @returns whether it has succeeded. */
  async #build(): Promise<boolean> {
    try {
      this.#project = readProject(this.#project.file)
      this.#supervisor.hold()
      await buildProject(this.#project, this.#io)
      // A build may delete them, also one that restarts no program.
      createDataFolders(this.#project)
      return true
    } catch (error) {
      this.#report(error)
      return false
    } finally {
      this.#changes.handleBuilt(this.#scan(), this.#hooks.network.now)
    }
  }

  async #restart(): Promise<void> {
    const project = this.#project
    const fingerprint = fingerprintPrograms(project, this.#changes.sources)
    const isSame = isDeepStrictEqual([project, fingerprint], [this.#listed, this.#fingerprint])
    if (fingerprint !== undefined && isSame) {
      this.#supervisor.release()
      this.#print('the programs have not changed, and keep running')
      return
    }

    const before = this.#notes
    this.#fingerprint = undefined
    try {
      const { launches, notes } = prepareLaunches(project, this.#settings.with ?? [], this.#io)
      if (!isDeepStrictEqual(project, this.#listed)) {
        // The old programs would complain about the new rules.
        await this.#supervisor.replace([])
        this.#listed = undefined
        forgetExpectedPeers(project)
        await updateDeviceList(project, this.#hooks.signal)
        this.#listed = project
      }
      await this.#dashboard.serve(project)
      await this.#supervisor.replace(launches)
      this.#notes = notes
      this.#fingerprint = fingerprint

      for (const note of notes) if (!before?.includes(note)) this.#print(note)
      this.#print(`${project.name} has ${before ? 'restarted' : 'started'}`)
      if (before === undefined) this.#print(TYPING_HELP)
    } catch (error) {
      if (before === undefined) throw error
      this.#report(error)
    }
  }

  async #waitForEdit(): Promise<void> {
    const { network, pause } = this.#hooks
    let scanMs = 0
    let edits: string[] = []
    while (edits.length === 0 && !this.#isRestartWanted) {
      await pause(Math.max(POLL_MS, PAUSE_FACTOR * scanMs))
      const startedAt = network.now
      edits = this.#changes.takeEdits(this.#scan(), startedAt)
      scanMs = network.now - startedAt
    }

    if (this.#isRestartWanted) this.#fingerprint = undefined
    this.#isRestartWanted = false
    if (edits.length > 0) this.#print(`changed: ${this.#formatPaths(edits)}`)
  }

  #scan(): Sources {
    return scanSources(this.#project, this.#changes.sources)
  }

  #report(error: unknown): void {
    this.#hooks.signal.throwIfAborted()
    for (const line of hideSecrets((error as Error).message).split('\n')) this.#print(line)
    const isRunning = this.#supervisor.names.length > 0
    this.#print(isRunning ? 'the programs keep running as they were' : 'waiting for a change')
  }

  #formatPaths(paths: readonly string[]): string {
    const shown = paths.slice(0, 3).map((path) => relative(this.#project.root, path))
    return shown.join(', ') + andMore(paths.length - shown.length)
  }

  #print(line: string, name?: string): void {
    this.#hooks.output.write(formatLine(this.#project, this.#colours, line, name))
  }
}
