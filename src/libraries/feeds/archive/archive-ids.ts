// Deduplicates the entries that saveFeed() writes. With device keys, one writer must not suppress
// another's entries by reusing their ids.
// Spec: storage.md.

import { toHex, utf8 } from '../../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import type { IdRange } from '../../../../protocol/feeds/archive-summary.ts'
import { SavedIds } from '../../../../protocol/feeds/archived-id-set.ts'
import { NAME_BYTES } from '../../../../protocol/feeds/epoch-ranges.ts'
import { type Lyre, Rights } from '../../kit.ts'

const KEYS_MAX = 64

/** Identifies a saved entry by its id (epoch and number) and its writer. */
export interface Written {
  readonly epoch: string
  readonly number: number
  readonly writer: string
}

/**
 * The name of a writer in an archive, which does not change when a renamed machine is installed.
 */
export function savedNameOf(lyre: Lyre, writer: string): string {
  return Rights.of(lyre).withoutFormerName(writer)
}

/** The ids of the entries that are already saved in the files of one folder. */
export class ArchiveIds {
  readonly #lyre: Lyre
  readonly #hasDevices: boolean
  readonly #ids = new SavedIds()
  readonly #keys = new RecentMap<string, string>(KEYS_MAX)

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#hasDevices = Rights.of(lyre).hasDevices
  }

  /**
   * Whether an entry is already saved. Also tries the writer's name without its device prefix,
   * which it may have got since, and the name under which the archive saves it.
   */
  has({ epoch, number, writer }: Written): boolean {
    if (this.#ids.has(this.#keyOf(epoch, writer), number)) return true
    if (!this.#hasDevices || !writer.includes('/')) return false
    const names = [writer.slice(writer.indexOf('/') + 1), savedNameOf(this.#lyre, writer)]
    return names.some((name) => this.#ids.has(this.#keyOf(epoch, name), number))
  }

  /**
   * Records a saved entry.
   * @param file the number of the file that it was written to.
   */
  add({ epoch, number, writer }: Written, file: number): void {
    this.#ids.add(this.#keyOf(epoch, savedNameOf(this.#lyre, writer)), number, file)
  }

  addRange([writer, epoch, first, last]: IdRange, file: number): void {
    this.#ids.addRange(this.#keyOf(epoch, writer), { first, last }, file)
  }

  /** Forgets the entries in the files up to this number. */
  handleDeleted(upTo: number): void {
    this.#ids.handleDeleted(upTo)
  }

  /**
   * Hashes epoch and writer, so that a writer cannot pick an epoch that collides with the key of
   * another writer.
   */
  #keyOf(epoch: string, writer: string): string {
    if (!this.#hasDevices) return epoch
    // Copy with JSON.stringify(), because `epoch` and `writer` may be sliced strings that keep a
    // whole file's text in memory.
    const text = JSON.stringify([epoch, writer])
    const key = this.#keys.get(text) ?? shorten(this.#lyre.host.prove(utf8(epoch), utf8(writer)))
    this.#keys.set(text, key)
    return key
  }
}

/**
 * XOR-folds the whole hash, because each part of the simulator's hash depends on only a part of the
 * input.
 */
function shorten(hash: Uint8Array): string {
  const short = new Uint8Array(NAME_BYTES)
  for (const [index, byte] of hash.entries()) {
    short[index % NAME_BYTES] = (short[index % NAME_BYTES] as number) ^ byte
  }
  return toHex(short)
}
