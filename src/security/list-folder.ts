// A folder with entries of the list of devices. Each file has the entries of one change, is named by its content, and never changes.
// So all programs of a machine can write the folder without a lock, and a power cut leaves a change whole or absent.
// Spec: device.md 8.

import { fromHex, toHex, utf8 } from '../../protocol/base/bytes.ts'
import { WireError } from '../../protocol/base/errors.ts'
import { type Entry, groupEntries } from '../../protocol/devices/entries.ts'
import type { DeviceList } from '../../protocol/devices/list.ts'
import { UsageError } from '../errors.ts'
import type { Folder, Host } from '../host.ts'

/** What the folder needs of a machine. */
export type ListMachine = Pick<Host, 'storage' | 'prove' | 'disk'>

/** The name of the folder in a state folder. */
export const STATE_LIST = 'lyre-devices'

const FILE_NAME = /^[\da-f]{32}\.entries$/
/** As base64, a file stays below the 1 MiB that a folder reads. */
const FILE_BYTES_MAX = 600_000
/** A change that needs several files is written in this order, so that a power cut never leaves more rights than before or after. */
const ORDER = ['enforce', 'revoke', 'unknown', 'role', 'grant', 'base']

/** Whether a folder has files of a list. */
export function hasListFiles({ storage }: Pick<Host, 'storage'>, path: string): boolean {
  try {
    return (storage.folder(path).list?.() ?? []).some((name) => FILE_NAME.test(name))
  } catch {
    return false
  }
}

/** One folder of one list. */
export class ListFolder {
  readonly path: string
  /** The paths of the files that were damaged at the last read. */
  readonly damaged = new Set<string>()
  /** Whether a file has a base, without which there is no list. */
  hasBase = false
  readonly #machine: ListMachine
  readonly #list: DeviceList
  readonly #folder: Folder
  readonly #readNames = new Set<string>()
  /** The ids of the entries in these files. */
  readonly #ids = new Set<string>()

  constructor(machine: ListMachine, list: DeviceList, path: string) {
    this.path = path
    this.#machine = machine
    this.#list = list
    this.#folder = machine.storage.folder(path)
  }

  /**
   * The entries of the files that are new since the last call. Their signatures were checked before they were written.
   * @throws UsageError if the folder cannot be read.
   */
  read(): Entry[] {
    this.damaged.clear()
    const names = (this.#folder.list?.() ?? []).filter((name) => FILE_NAME.test(name))
    return names.flatMap((name) => (this.#readNames.has(name) ? [] : this.#readFile(name)))
  }

  /** Writes what the folder lacks, and returns when it is on the disk. @throws UsageError */
  write(entries: Iterable<Entry>): void {
    for (const { name, text, group } of this.#filesOf(entries)) {
      this.#folder.write(name, text)
      this.#note(name, group)
    }
  }

  /** Writes the whole list without stopping the process, and then deletes the damaged files. @throws UsageError, or an error of the disk. */
  async save(): Promise<void> {
    const folder = this.#folder
    const files = this.#filesOf(this.#list.entries.values())
    for (const { name, text, group } of files) {
      await (folder.writeSoon === undefined
        ? folder.write(name, text)
        : folder.writeSoon(name, text))
      this.#note(name, group)
    }
    const { disk } = this.#machine
    const damaged = [...this.damaged]
    for (const path of damaged) {
      await disk?.rm(path, { force: true })
      this.damaged.delete(path)
    }
    // Another program may have written the files, and not have synced their names yet.
    if (files.length === 0 || damaged.length > 0) await disk?.sync(folder.path ?? this.path)
  }

  #filesOf(entries: Iterable<Entry>): { name: string; text: string; group: Entry[] }[] {
    const rankOf = ({ content }: Entry): number => ORDER.indexOf(content.type)
    const missing = [...entries]
      .filter(({ id }) => !this.#ids.has(id))
      .sort((one, other) => rankOf(one) - rankOf(other) || (one.id < other.id ? -1 : 1))
    return groupEntries(missing, FILE_BYTES_MAX).map((group) => {
      const lines = [this.#firstLine(), ...group.map(({ bytes }) => toBase64(bytes))]
      const text = `${lines.join('\n')}\n`
      return { name: this.#nameOf(text), text, group }
    })
  }

  #readFile(name: string): Entry[] {
    const text = this.#folder.read(name)?.replaceAll('\r', '')
    if (text === undefined) return []
    const [first = '', ...lines] = text.trimEnd().split('\n')
    const isOfOtherNetwork =
      /^lyre-devices 1 [\da-f]{64}$/.test(first) && first !== this.#firstLine()
    if (isOfOtherNetwork) return []
    try {
      if (this.#nameOf(text) !== name) throw new UsageError('its content has changed')
      const entries = lines.map((line) => this.#list.decode(fromBase64(line)))
      this.#note(name, entries)
      return entries
    } catch (error) {
      if (!(error instanceof UsageError || error instanceof WireError)) throw error
      this.damaged.add(this.#pathOf(name))
      return []
    }
  }

  #note(name: string, entries: readonly Entry[]): void {
    this.#readNames.add(name)
    this.damaged.delete(this.#pathOf(name))
    for (const { id } of entries) this.#ids.add(id)
    this.hasBase ||= entries.some(({ content }) => content.type === 'base')
  }

  #pathOf(name: string): string {
    return `${this.#folder.path ?? this.path}/${name}`
  }

  #firstLine(): string {
    return `lyre-devices 1 ${this.#list.network}`
  }

  #nameOf(text: string): string {
    const hash = this.#machine.prove(fromHex(this.#list.network), utf8(text))
    // Both halves count, also with the simple hash of a simulation.
    const folded = hash.subarray(0, 16).map((octet, index) => octet ^ (hash[16 + index] as number))
    return `${toHex(folded)}.entries`
  }
}

function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (octet) => String.fromCharCode(octet)).join(''))
}

function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
}
