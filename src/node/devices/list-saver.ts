// Saves the list of devices beside the device key and in the state folder. One of the two is
// enough. It also reads what other programs save.
// Spec: device.md 8.

import { NEVER } from '../../../protocol/base/time.ts'
import { ResettableTimer } from '../../base/resettable-timer.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import type { NodePart } from '../node-part.ts'
import type { PublicNode } from '../public-node.ts'
import { Warnings } from '../warnings/warnings.ts'
import type { DeviceContext } from './context.ts'
import type { DeviceGate } from './device-gate.ts'
import type { ListFolder } from './list-folder.ts'

const RETRY_MS = 30_000
/** How often to reread the folders, because a file system watch can miss changes. */
const READ_MS = 30_000

/** Keeps the disk of one node up to date. */
export class ListSaver implements NodePart {
  readonly #gate: DeviceGate
  /** The folders to save the list in. Empty for a tab or a proxy, whose parent node saves it. */
  readonly #folders: readonly ListFolder[]
  readonly #warnings: Warnings
  readonly #retry: ResettableTimer
  readonly #settled: () => void
  /** The last list that has reached the disk. */
  #savedHash: string | undefined
  #triedHash: string | undefined
  #saving: Promise<void> | undefined
  #isStarted = false
  readonly #host: Host
  #unwatch: (() => void) | undefined
  #readAt = 0

  /** @param settled called after each attempt to save the list, whether or not it succeeded. */
  constructor(lyre: PublicNode, { host, gate }: DeviceContext, settled: () => void) {
    this.#gate = gate
    this.#host = host
    const folders = gate.via === undefined ? [gate.device.folder, gate.stateFolder] : []
    this.#folders = folders.filter((folder) => folder !== undefined)
    this.#warnings = new Warnings(lyre)
    this.#retry = new ResettableTimer(lyre.clock, () => this.handleChange())
    this.#settled = settled
  }

  /** Whether the present list would survive a power cut. */
  get isSaved(): boolean {
    return this.#savedHash === this.#gate.device.list.hash
  }

  /** Whether the present list was saved, or that has failed. */
  get isSettled(): boolean {
    return this.#folders.length === 0 || this.#triedHash === this.#gate.device.list.hash
  }

  prepare(): void {
    this.#isStarted = true
    // Other programs of this machine may have saved changes since the node was created.
    this.#gate.device.refresh(this.#folders)
    this.handleChange()
    this.#readAt = 0
  }

  handleTimeout(now: number): void {
    if (now < this.#readAt || this.#folders.length === 0) return
    this.#readAt = now + READ_MS
    this.#watch()
    this.#read()
  }

  pollTimeout(): number {
    return this.#folders.length === 0 ? NEVER : this.#readAt
  }

  #watch(): void {
    const { path } = this.#gate.device.folder
    try {
      this.#unwatch ??= this.#host.disk?.watch(this.#host.storage.folder(path).path ?? path, () =>
        this.#read(),
      )
    } catch {
      // The folder may not exist yet, or the system is out of watches. The periodic reads still
      // find changes.
    }
  }

  /**
   * Reads what other programs of this machine have saved, because they may have peers that this
   * node never meets.
   */
  #read(): void {
    try {
      this.#gate.device.refresh(this.#folders)
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.#warnings.warn('devices-unsaved', error.message)
    }
  }

  async stop(): Promise<void> {
    this.#unwatch?.()
    this.#unwatch = undefined
    if (this.#isStarted) this.handleChange()
    this.#isStarted = false
    await this.#saving
    this.#retry.clear()
    this.#warnings.clear('devices-unsaved')
  }

  handleChange(): void {
    if (this.isSaved || this.#saving !== undefined || this.#folders.length === 0) return
    // Do not save a list that may be incomplete, because it would be trusted after a restart.
    if (this.#gate.device.doubt === undefined) this.#saving = this.#save()
  }

  async #save(): Promise<void> {
    const { list } = this.#gate.device
    for (let hash = ''; hash !== list.hash; ) {
      hash = list.hash
      const failures = await Promise.all(this.#folders.map((folder) => this.#saveIn(folder)))
      this.#triedHash = hash
      if (failures.includes(undefined)) {
        this.#savedHash = hash
        this.#warnings.clear('devices-unsaved', 'disk')
      } else {
        const text = `${failures.at(-1)}. This node forgets changes of the list of devices, such as revocations, when it restarts: give it a state folder that it can write (--state)`
        this.#warnings.raise('devices-unsaved', text, { topic: 'disk', quietMs: 86_400_000 })
        this.#retry.within(RETRY_MS)
      }
    }
    this.#saving = undefined
    this.#settled()
  }

  /**
   * Saves the list in one folder.
   * @returns the error message, or undefined on success.
   */
  async #saveIn(folder: ListFolder): Promise<string | undefined> {
    try {
      this.#gate.device.refresh([folder])
      await folder.save()
      return undefined
    } catch (error) {
      return (error as Error).message
    }
  }
}
