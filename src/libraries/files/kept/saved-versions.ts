// What a kept folder has: the last offer of each name, on the disk and in memory.

import { decodeManifest, groupOfOffer, type OfferValue } from '../../../../protocol/files/files.ts'
import { SerialQueue } from '../../kit.ts'
import { listKeptFiles, loadKeptFile, type SavedVersion, saveKeptFile } from './kept-file.ts'
import { fingerprintOf, type Place } from './restoring.ts'

export class SavedVersions {
  readonly #place: Place
  /** Without their manifests, because an inbox gets any number of offers. */
  readonly #byName = new Map<string, Omit<SavedVersion, 'manifest'>>()
  readonly #saves = new SerialQueue()

  constructor(place: Place) {
    this.#place = place
  }

  get(name: string): Omit<SavedVersion, 'manifest'> | undefined {
    return this.#byName.get(name)
  }

  /** Reads the versions of a group, one at a time. */
  async *load(group: string): AsyncGenerator<SavedVersion> {
    const { store, folder } = this.#place
    for (const path of await listKeptFiles(store, folder)) {
      const saved = await loadKeptFile(store, path)
      if (saved === undefined || groupOfOffer(saved.key) !== group) continue
      this.#remember(saved)
      yield saved
    }
  }

  /** All pieces of a version are on the disk, and its files are about to get their final names. */
  saveDownloaded(key: string, value: OfferValue, manifest: Uint8Array): Promise<void> {
    return this.save({ key, value, manifest, fingerprint: undefined })
  }

  /** All files of a version have their final names. */
  async saveComplete(key: string, value: OfferValue, manifest: Uint8Array): Promise<void> {
    const fingerprint = await fingerprintOf(this.#place, decodeManifest(manifest))
    await this.save({ key, value, manifest, fingerprint })
  }

  /** Whether no file of a complete version has changed since it was saved. */
  async isUnchanged({
    value,
    manifest,
  }: Pick<SavedVersion, 'value' | 'manifest'>): Promise<boolean> {
    const fingerprint = await fingerprintOf(this.#place, decodeManifest(manifest))
    return fingerprint === this.get(value.name)?.fingerprint
  }

  /** Writes nothing if the file says the same already, because SD cards wear out. */
  save({ value, ...others }: SavedVersion): Promise<void> {
    const { store, folder } = this.#place
    const saved = { ...others, value: restoredOf(value) }
    return this.#saves.take(async () => {
      const former = this.#byName.get(value.name)
      if (former !== undefined && factsOf(former) === factsOf(saved)) return
      await saveKeptFile(store, folder, saved)
      this.#remember(saved)
    })
  }

  #remember({ key, value, fingerprint }: SavedVersion): void {
    this.#byName.set(value.name, { key, value, fingerprint })
  }
}

/** A version as its folder offers it after a restart. */
export function restoredOf({ turn: _, ...value }: OfferValue): OfferValue {
  return { ...value, source: false, full: false, held: value.pieces, isRestored: true }
}

function factsOf({ key, value, fingerprint }: Omit<SavedVersion, 'manifest'>): string {
  const { id, at, replaces, signed } = value
  return JSON.stringify([key, id, at, replaces, signed?.signature, fingerprint])
}
