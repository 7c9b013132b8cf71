// Counts the crashes of each program and version. It keeps them on the disk, because a power cut
// often follows a fault. It never keeps output, which all peers could then read.

import { type CrashFacts, isCrash } from '../../../protocol/updates/facts.ts'
import type { NodeClock } from '../../index.ts'
import { crashLogOf } from '../../project/machine-paths.ts'
import type { InstalledApp } from './installed-app.ts'

const VERSIONS_MAX = 3
/**
 * A crash loop would wear out the SD card. So after its first crashes, it is saved only so often.
 */
const SAVING_MS = 3_600_000
const SAVED_CRASHES = 3

type Clock = Pick<NodeClock, 'bootId' | 'uptime' | 'wall'>

/** The crashes of a program in one version, with the last of them. */
export interface Crashes extends CrashFacts {
  readonly program: string
  /** The run that has crashed, so that a restart of the updater does not count it again. */
  readonly run: string
  readonly wallMs: number
  readonly bootId: string
  readonly uptimeMs: number
}

export class CrashLog {
  readonly #installed: InstalledApp
  readonly #clock: Clock
  /** The latest comes last. */
  #entries: readonly Crashes[]
  #savedAt = Number.NEGATIVE_INFINITY

  constructor(installed: InstalledApp, clock: Clock) {
    this.#installed = installed
    this.#clock = clock
    this.#entries = this.#read()
  }

  of(program: string): Crashes[] {
    return this.#entries.filter((one) => one.program === program)
  }

  /** The wall clock of a Pi jumps, so it counts only for the time before this boot. */
  ageMsOf({ bootId, uptimeMs, wallMs }: Crashes): number {
    const clock = this.#clock
    if (bootId === clock.bootId()) return clock.uptime() - uptimeMs
    return Math.max(clock.uptime(), clock.wall() - wallMs)
  }

  async add(crash: Pick<Crashes, 'program' | 'version' | 'run' | 'location'>): Promise<void> {
    const clock = this.#clock
    const own = this.of(crash.program)
    if (own.at(-1)?.run === crash.run) return

    const count = (own.find(({ version }) => version === crash.version)?.count ?? 0) + 1
    const time = { wallMs: clock.wall(), bootId: clock.bootId(), uptimeMs: clock.uptime() }
    const earlier = own.filter(({ version }) => version !== crash.version).slice(1 - VERSIONS_MAX)
    const others = this.#entries.filter((one) => !own.includes(one))
    this.#entries = [...others, ...earlier, { ...crash, count, ...time }]
    if (count > SAVED_CRASHES && time.uptimeMs < this.#savedAt + SAVING_MS) return

    this.#savedAt = time.uptimeMs
    const text = `${JSON.stringify({ version: 1, crashes: this.#entries })}\n`
    // On a full disk, the counts last until the updater restarts.
    await this.#installed.machine.write(this.#path, text).catch(() => {})
  }

  /** A damaged file counts as empty, because the updater has to start. */
  #read(): Crashes[] {
    const { machine, settings } = this.#installed
    const isValid = (one: Crashes): boolean =>
      isCrash(one) &&
      Number.isFinite(one.wallMs) &&
      settings.programs.some(({ name }) => name === one.program)
    try {
      return JSON.parse(machine.read(this.#path) ?? '').crashes.filter(isValid)
    } catch {
      return []
    }
  }

  get #path(): string {
    return crashLogOf(this.#installed.app)
  }
}
