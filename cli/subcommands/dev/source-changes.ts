// Tells the user's edits from what builds and programs write, which would restart them forever.

import { differences, type Sources } from './source-files.ts'

/** A user can save during a build or right after it, but rarely this many times in a row. */
const ECHOES_MAX = 3
/** A change within this time after a restart may come from a program. */
const ECHO_MS = 5_000

export class SourceChanges {
  readonly #onLoop: (paths: readonly string[]) => void
  #sources: Sources
  /** The edits that were made during the last build, which may have missed them. */
  #missed: readonly string[] = []
  /** The files that builds write. A change at any other time takes a file out again. */
  readonly #generated = new Set<string>()
  #buildEchoes = 0
  #programEchoes = 0
  #quietSince = 0

  /** @param onLoop gets the files whose changes are left out to end a loop. */
  constructor(sources: Sources, onLoop: (paths: readonly string[]) => void) {
    this.#sources = sources
    this.#onLoop = onLoop
  }

  /** The last scan. */
  get sources(): Sources {
    return this.#sources
  }

  /** Takes the scan at the end of a build, before programs start. */
  handleBuilt(sources: Sources, now: number): void {
    const changed = differences(this.#sources, sources, 'hash')
    for (const path of differences(this.#sources, sources, 'stamp'))
      if (!changed.includes(path)) this.#generated.add(path)
    this.#sources = sources
    this.#quietSince = now

    this.#missed = changed.filter((path) => !this.#generated.has(path))
    this.#buildEchoes = this.#missed.length > 0 ? this.#buildEchoes + 1 : 0
    if (this.#buildEchoes < ECHOES_MAX) return

    for (const path of this.#missed) this.#generated.add(path)
    this.#onLoop(this.#missed)
    this.#missed = []
    this.#buildEchoes = 0
  }

  /**
   * Takes a scan between builds.
   * @returns the files that call for a build.
   */
  takeEdits(sources: Sources, now: number): string[] {
    const before = this.#sources
    const changed = differences(before, sources, 'hash')
    const missed = this.#missed
    this.#sources = sources
    this.#missed = []
    if (changed.length === 0) return [...missed]

    for (const path of changed) this.#generated.delete(path)
    const mayBeOutput = changed.every(
      (path) => (sources.get(path) ?? before.get(path))?.mayBeOutput,
    )
    const isEcho = mayBeOutput && now - this.#quietSince < ECHO_MS
    this.#quietSince = now
    this.#programEchoes = isEcho ? this.#programEchoes + 1 : 0
    if (this.#programEchoes === ECHOES_MAX) this.#onLoop(changed)
    return [...new Set([...missed, ...(this.#programEchoes < ECHOES_MAX ? changed : [])])]
  }
}
