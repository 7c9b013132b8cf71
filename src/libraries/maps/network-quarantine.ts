// Keeps a map from leaking into another network. It labels the file with its network, and
// quarantines ("holds") a foreign one.
// Spec: maps.md 10.

import { toHex, utf8 } from '../../../protocol/base/bytes.ts'
import { folderNameOf } from '../../../protocol/feeds/storage.ts'
import { type Entry, type Hash, outranks } from '../../../protocol/maps/entry.ts'
import { fileNameOf, ParsedMapFile } from '../../../protocol/maps/file-format.ts'
import { type Disk, isMissing, type Lyre, Rights, type Scope, saveFile } from '../kit.ts'
import type { MapReports } from './problem-reports.ts'

/**
 * How often the node checks for quarantined files, because a command in another process may adopt
 * or drop them.
 */
const POLL_MS = 10_000

/** Identifies a sealed network. */
interface Label {
  /** The public half of the network key. */
  readonly key: string
  /** The network id from the key file. It stays the same when the key is rotated. */
  readonly id?: string | undefined
  /** The network id from the list of devices. */
  readonly devices?: string | undefined
}

/** The files of one map in the folder of all maps. */
export class NetworkQuarantine {
  readonly #disk: Disk
  readonly #hash: Hash
  readonly #path: string
  readonly #map: string
  readonly #stem: string

  constructor(disk: Disk, hash: Hash, path: string, map: string) {
    this.#disk = disk
    this.#hash = hash
    this.#path = path
    this.#map = map
    this.#stem = folderNameOf(map)
  }

  /**
   * Labels the map's file, or quarantines a foreign one. Call it before reading.
   * @throws the disk's error if quarantining fails.
   */
  async claim(scope: Scope, reports: MapReports): Promise<void> {
    const { lyre } = scope
    const stored = await this.#readLabel()
    const { security } = lyre.diagnostics()
    if (security === null) {
      if (stored !== undefined) reports.handleOtherKey(false)
      return
    }
    const { publicKey: key, formerPublicKey, networkId } = security
    let label: Label = { key, id: networkId ?? undefined, devices: Rights.of(lyre).network }
    const comparable = (['id', 'devices'] as const).filter((one) => stored?.[one] && label[one])
    const isSame =
      [undefined, key, formerPublicKey].includes(stored?.key) ||
      comparable.some((one) => stored?.[one] === label[one])
    // Keep the stored id, because a key that was passed in a variable instead of its file may have
    // none.
    if (isSame) label = { key, id: label.id ?? stored?.id, devices: label.devices }
    else if (comparable.length === 0) reports.handleOtherKey(true)
    if (!isSame && comparable.length > 0) await this.#exchange(lyre, stored as Label, label)
    // Ignore a failed save: the map works without its label, and the same disk fault is reported
    // when the map is saved.
    else if (JSON.stringify(label) !== JSON.stringify(stored))
      await this.#save(label).catch(() => {})
    await this.#followHeld(scope, reports)
  }

  /** Reads the quarantined entries, each with the time that was left until its expiry. */
  async readHeld(): Promise<{ readonly entry: Entry; readonly leftMs: number }[] | undefined> {
    const files = await this.#heldFiles()
    const latest = new Map<string, { readonly entry: Entry; readonly leftMs: number }>()
    for (const file of files) {
      const log = await this.#logOf(file)
      while (log.advance());
      for (const entry of log.entries) {
        const other = latest.get(entry.key)?.entry
        if (other !== undefined && !outranks(entry, other)) continue
        latest.set(entry.key, { entry, leftMs: entry.expiresAt - (log.reading?.now ?? 0) })
      }
    }
    return files.length === 0 ? undefined : [...latest.values()]
  }

  async removeHeld(): Promise<void> {
    for (const file of await this.#heldFiles()) await this.#disk.rm(this.#at(file), { force: true })
    await this.#disk.sync(this.#path)
  }

  /**
   * Swaps the map's file for that of the network `to`. Saving the label between the renames keeps
   * it right after a power cut.
   */
  async #exchange(lyre: Lyre, from: Label, to: Label): Promise<void> {
    const disk = this.#disk
    const own = fileNameOf(this.#map)
    const prefixOf = ({ id, devices }: Label): string => `${this.#stem}.${id ?? devices}.`
    if ((await disk.readdir(this.#path)).includes(own)) {
      const log = await this.#logOf(own)
      while (log.entries.length === 0 && log.advance());
      const held = `${prefixOf(from)}${toHex(lyre.randomBytes(4))}.held`
      if (log.entries.length > 0) await disk.rename(this.#at(own), this.#at(held))
    }
    await disk.sync(this.#path)
    await this.#save(to)
    const returning = (await this.#heldFiles()).find((file) => file.startsWith(prefixOf(to)))
    if (returning !== undefined) await disk.rename(this.#at(returning), this.#at(own))
  }

  async #followHeld(scope: Scope, reports: MapReports): Promise<void> {
    const isHeld = (await this.#heldFiles()).length > 0
    reports.handleHeld(isHeld ? this.#disk.path.dirname(this.#path) : undefined)
    if (!isHeld) return
    const again = (): void => void scope.after(POLL_MS, () => void poll())
    const poll = (): Promise<void> => this.#followHeld(scope, reports).catch(again)
    again()
  }

  async #heldFiles(): Promise<string[]> {
    const files = await this.#disk.readdir(this.#path).catch((error: unknown) => {
      if (isMissing(error)) return []
      throw error
    })
    const isHeld = (file: string): boolean =>
      file.replace(/\.[\da-f]+\.[\da-f]+\.held$/, '/') === `${this.#stem}/`
    return files.filter(isHeld).sort()
  }

  #save(label: Label): Promise<void> {
    const text = `${JSON.stringify(label)}\n`
    return saveFile(this.#disk, this.#at(`${this.#stem}.network`), utf8(text))
  }

  /** A label that cannot be read counts as none. */
  async #readLabel(): Promise<Label | undefined> {
    try {
      const text = await this.#disk.readFile(this.#at(`${this.#stem}.network`), 'utf8')
      const { key, id, devices } = JSON.parse(text)
      const isId = (one: unknown): boolean => one === undefined || /^[\da-f]+$/.test(`${one}`)
      return typeof key === 'string' && isId(id) && isId(devices) ? { key, id, devices } : undefined
    } catch {
      return undefined
    }
  }

  async #logOf(file: string): Promise<ParsedMapFile> {
    return new ParsedMapFile(
      this.#hash,
      fileNameOf(this.#map),
      await this.#disk.readFile(this.#at(file)),
    )
  }

  #at(file: string): string {
    return this.#disk.path.join(this.#path, file)
  }
}
