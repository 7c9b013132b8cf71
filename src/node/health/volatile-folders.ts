// The problem `disk-volatile`: a node saves in a folder that a reboot empties.

import type { Disk, Host } from '../../host/host.ts'
import type { NodePart } from '../node-part.ts'
import { type WarningNode, Warnings } from '../warnings/warnings.ts'

const CODE = 'disk-volatile'
const REMEDY =
  'use a folder on a disk, or turn off the overlay file system. If you mean it, set allowVolatile (--allow-volatile)'

/** What VolatileFolders needs of its node. */
interface Saver {
  readonly host: Pick<Host, 'disk'>
  readonly settings: { readonly allowVolatile: boolean }
  readonly identity?: { readonly diskPath: string } | undefined
}

/** The folders in which one node saves. */
export class VolatileFolders implements NodePart {
  readonly #node: WarningNode
  readonly #disk: Disk
  readonly #statePath: string | undefined
  /** The problems of the state folder and of the folders in it. */
  readonly #ofState: Warnings
  /** Whether each path is in memory. Each start checks again, because mounts change. */
  readonly #answers = new Map<string, Promise<boolean>>()

  /**
   * Undefined if there is nothing to report: the disk cannot detect volatile folders, or
   * `allowVolatile` is set.
   */
  static of(
    node: WarningNode,
    { host: { disk }, settings, identity }: Saver,
  ): VolatileFolders | undefined {
    if (disk?.whyVolatile === undefined || settings.allowVolatile) return undefined
    return new VolatileFolders(node, disk, identity?.diskPath)
  }

  private constructor(node: WarningNode, disk: Disk, statePath: string | undefined) {
    this.#node = node
    this.#disk = disk
    this.#statePath = statePath
    this.#ofState = new Warnings(node)
  }

  /**
   * Checks a path outside of the state folder.
   * @returns a function that ends its problem.
   */
  add(path: string): () => void {
    const warnings = new Warnings(this.#node)
    void this.#check(warnings, path)
    return () => warnings.close()
  }

  /**
   * Checks the state folder, and then its subfolder `inner`, which may be a link or a mount into
   * memory even if the rest is on disk.
   */
  async checkState(inner?: string): Promise<void> {
    for (const path of [this.#statePath, inner]) {
      if (path === undefined) return
      const answer = this.#answers.get(path) ?? this.#check(this.#ofState, path)
      this.#answers.set(path, answer)
      if (await answer) return
    }
  }

  start(): void {
    void this.checkState()
  }

  stop(): void {
    this.#answers.clear()
    this.#ofState.clear(CODE)
  }

  async #check(warnings: Warnings, path: string): Promise<boolean> {
    try {
      const why = await this.#disk.whyVolatile?.(path)
      if (why) warnings.raise(CODE, `${why}: ${REMEDY}`, { subject: path, topic: path })
      return Boolean(why)
    } catch {
      // A custom disk may fail any call. The code that saves files reports that.
      return false
    }
  }
}
