// A folder with entries of the list of devices. Each file has the entries of one change, is named
// by its hash, and never changes. So all programs of a machine can write the folder without a lock,
// and a power cut leaves a change whole or absent. Each file has a copy ("twin"), because the loss
// of a file with a revocation could not be detected otherwise.
// Spec: device.md 8.

import { fromBase64, toBase64 } from '../../../protocol/base/base64.ts'
import { fromHex, toHex, utf8 } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { DeviceList } from '../../../protocol/devices/device-list.ts'
import { type Entry, groupEntries } from '../../../protocol/devices/list-entries.ts'
import type { Folder, Host } from '../../host/host.ts'
import { isBorrowed, refuseBorrowed } from '../security/borrowed-keys.ts'

/** What the folder needs of a machine. */
export type ListMachine = Pick<Host, 'storage' | 'prove' | 'disk'>

/** The name of the folder in a state folder. */
export const STATE_LIST = 'lyre-devices'

const FILE_NAME = /^[\da-f]{32}\.(entries|copy)$/
const ENDINGS = ['.entries', '.copy']
const STEM_DIGITS = 32
/** The files are world-readable, because services have to read what root has written. */
const PUBLIC = { isPublic: true }
/**
 * The most entry bytes in one file, so that its base64 stays below the 1 MiB read limit of a
 * folder.
 */
const FILE_BYTES_MAX = 600_000
/**
 * The write order of entry types if a change needs several files. A power cut then never leaves
 * more rights than the old or new list.
 */
const ORDER = ['enforce', 'revoke', 'unknown', 'role', 'grant', 'base']

/** Whether a folder has files of a list. */
export function hasListFiles({ storage }: Pick<Host, 'storage'>, path: string): boolean {
  try {
    return (storage.folder(path).list?.() ?? []).some((name) => FILE_NAME.test(name))
  } catch {
    return false
  }
}

/** The entries of one file and its twin. `stem` is the file name without its extension. */
interface Change {
  readonly stem: string
  readonly entries: readonly Entry[]
}

/** One folder of one list. */
export class ListFolder {
  readonly path: string
  /** The paths of the files that were damaged at the last read, and have no whole twin. */
  readonly damaged = new Set<string>()
  /** Whether any file contains a `base` entry, without which there is no list. */
  hasBase = false
  readonly #machine: ListMachine
  readonly #list: DeviceList
  readonly #folder: Folder
  /** The changes that were read or written, by file stem. */
  readonly #changes = new Map<string, Change>()
  /** The names of the missing or damaged files of known changes, for save() to write again. */
  readonly #missing = new Set<string>()
  /** The ids of all entries in `#changes`. */
  readonly #ids = new Set<string>()

  constructor(machine: ListMachine, list: DeviceList, path: string) {
    this.path = path
    this.#machine = machine
    this.#list = list
    this.#folder = machine.storage.folder(path)
  }

  /**
   * The entries of the files that are new since the last call. Their signatures were checked before
   * they were written.
   * @throws UsageError if the folder, or both twins, cannot be read.
   */
  read(): Entry[] {
    this.damaged.clear()
    const names = new Set((this.#folder.list?.() ?? []).filter((name) => FILE_NAME.test(name)))
    const stems = new Set([...names].map(stemOf))
    const entries = [...stems].flatMap((stem) =>
      this.#changes.has(stem) ? [] : this.#readTwins(stem),
    )
    for (const name of [...this.#changes.keys()].flatMap(twinsOf)) {
      if (!names.has(name)) this.#missing.add(name)
    }
    return entries
  }

  /**
   * Writes what the folder lacks, and returns when it is on the disk.
   * @throws UsageError
   */
  write(entries: Iterable<Entry>): void {
    refuseBorrowed(this.path)
    for (const change of this.#changesOf(entries)) {
      const [name, twin] = twinsOf(change.stem) as [string, string]
      const text = this.#textOf(change.entries)
      this.#folder.write(name, text, PUBLIC)
      this.#note(change)
      try {
        this.#folder.write(twin, text, PUBLIC)
      } catch {
        // The first file already makes the change durable, and save() retries the twin.
        this.#missing.add(twin)
      }
    }
  }

  /**
   * Writes the whole list without stopping the process, and then deletes the damaged files.
   * @throws UsageError, or an error of the disk.
   */
  async save(): Promise<void> {
    const changes = this.#changesOf(this.#list.entries.values())
    if (changes.length === 0 && isBorrowed(this.path)) return
    refuseBorrowed(this.path)

    for (const change of changes) {
      const [name, twin] = twinsOf(change.stem) as [string, string]
      await this.#writeSoon(name, change)
      this.#note(change)
      this.#missing.add(twin)
    }
    for (const name of [...this.#missing]) {
      // Ignore failures: one of the two files is enough if the folder is full or read-only.
      await this.#writeSoon(name, this.#changes.get(stemOf(name)) as Change).then(
        () => this.#missing.delete(name),
        () => {},
      )
    }
    const { disk } = this.#machine
    const damaged = [...this.damaged]
    for (const path of damaged) {
      await disk?.rm(path, { force: true })
      this.damaged.delete(path)
    }
    // Another program may have written the files, and not have synced their names yet.
    if (changes.length === 0 || damaged.length > 0) await disk?.sync(this.#folder.path ?? this.path)
  }

  async #writeSoon(name: string, { entries }: Change): Promise<void> {
    const folder = this.#folder
    const text = this.#textOf(entries)
    await (folder.writeSoon === undefined
      ? folder.write(name, text, PUBLIC)
      : folder.writeSoon(name, text, PUBLIC))
  }

  #changesOf(given: Iterable<Entry>): Change[] {
    const rankOf = ({ content }: Entry): number => ORDER.indexOf(content.type)
    const missing = [...given]
      .filter(({ id }) => !this.#ids.has(id))
      .sort((one, other) => rankOf(one) - rankOf(other) || (one.id < other.id ? -1 : 1))
    return groupEntries(missing, FILE_BYTES_MAX).map((entries) => ({
      stem: this.#hashOf(this.#textOf(entries)),
      entries,
    }))
  }

  #readTwins(stem: string): readonly Entry[] {
    const bad: string[] = []
    let failure: unknown
    for (const name of twinsOf(stem)) {
      let entries: readonly Entry[] | 'damaged' | undefined = 'damaged'
      try {
        entries = this.#readFile(name)
      } catch (error) {
        failure = error
      }
      if (entries === 'damaged') bad.push(name)
      else if (entries !== undefined) {
        this.#note({ stem, entries })
        for (const one of bad) this.#missing.add(one)
        return entries
      }
    }
    if (failure !== undefined) throw failure
    for (const name of bad) this.damaged.add(this.#pathOf(name))
    return []
  }

  /** @returns undefined if the file is absent, or belongs to another network. */
  #readFile(name: string): Entry[] | 'damaged' | undefined {
    const text = this.#folder.read(name)?.replaceAll('\r', '')
    if (text === undefined) return undefined
    const [first = '', ...lines] = text.trimEnd().split('\n')
    if (/^lyre-devices 1 [\da-f]{64}$/.test(first) && first !== this.#firstLine()) return undefined
    if (this.#hashOf(text) !== stemOf(name)) return 'damaged'
    try {
      return lines.map((line) => this.#list.decode(fromBase64(line)))
    } catch (error) {
      if (error instanceof WireError) return 'damaged'
      throw error
    }
  }

  #note(change: Change): void {
    const { stem, entries } = change
    this.#changes.set(stem, change)
    for (const name of twinsOf(stem)) this.damaged.delete(this.#pathOf(name))
    for (const { id } of entries) this.#ids.add(id)
    this.hasBase ||= entries.some(({ content }) => content.type === 'base')
  }

  #pathOf(name: string): string {
    return `${this.#folder.path ?? this.path}/${name}`
  }

  #firstLine(): string {
    return `lyre-devices 1 ${this.#list.network}`
  }

  #textOf(entries: readonly Entry[]): string {
    return `${[this.#firstLine(), ...entries.map(({ bytes }) => toBase64(bytes))].join('\n')}\n`
  }

  #hashOf(text: string): string {
    const hash = this.#machine.prove(fromHex(this.#list.network), utf8(text))
    // XOR both halves, so that all bytes matter even with the simple hash of a simulation.
    return toHex(hash.subarray(0, 16).map((octet, index) => octet ^ (hash[16 + index] as number)))
  }
}

function stemOf(name: string): string {
  return name.slice(0, STEM_DIGITS)
}

function twinsOf(stem: string): string[] {
  return ENDINGS.map((ending) => stem + ending)
}
