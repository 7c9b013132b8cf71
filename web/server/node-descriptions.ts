// The descriptions of all nodes. The server asks for them from its start, because it has to know
// the secrets of a node that is gone when the first page opens.

import { RecentMap } from '../../protocol/base/recent-map.ts'
import type { Description } from '../../protocol/descriptions/descriptions.ts'
import { readField } from '../../protocol/descriptions/fields.ts'
import { decodeDescription } from '../../protocol/descriptions/reading.ts'
import { type Lyre, UsageError } from '../../src/index.ts'
import { type DescriptionWatch, describerOf, watchDescriptions } from '../../src/libraries/kit.ts'
import { listMaps } from '../../src/libraries/maps/index.ts'
import type { DescriptionRow, SettingKey } from '../shared/operations.ts'
import { hasSecret } from '../shared/secrets.ts'
import { adviceOn } from './form-advice.ts'

/** The most characters of JSON that a page gets. Further nodes keep their fields for JSON. */
const ROWS_LENGTH_MAX = 800_000
const SECRETS_MAX = 1_024

export class NodeDescriptions {
  readonly #lyre: Lyre
  readonly #onChange: (uuid: string) => void
  readonly #texts = new WeakMap<Description, string>()
  readonly #advice = new WeakMap<Description, string[]>()
  readonly #secrets = new RecentMap<string, SettingKey>(SECRETS_MAX)
  #rows: DescriptionRow[] = []
  #watch: DescriptionWatch | undefined
  #own: { readonly message: Uint8Array; readonly description: Description } | undefined

  /** @param onChange called with the uuid of a peer whose description has changed. */
  constructor(lyre: Lyre, onChange: (uuid: string) => void = () => {}) {
    this.#lyre = lyre
    this.#onChange = onChange
    this.#beginWatching()
    for (const { uuid } of lyre.peers()) this.#noteSecrets(this.get(uuid))
  }

  /**
   * The description of a peer or of the server's node. It stays the same object until it changes.
   */
  get(uuid: string): Description | undefined {
    this.#beginWatching()
    return uuid === this.#lyre.uuid ? this.#ownDescription() : this.#watch?.get(uuid)
  }

  /** The methods and settings of all nodes. Copies of a program share one row. */
  rows(): DescriptionRow[] {
    const rows = new Map<string, DescriptionRow & { nodes: string[] }>()
    let room = ROWS_LENGTH_MAX
    for (const { uuid } of [this.#lyre, ...this.#lyre.peers()]) {
      const description = this.get(uuid)
      if (description === undefined) continue
      const { methods, settings, isPartial } = description
      if (methods.length + settings.length === 0) continue

      const text = this.#texts.get(description) ?? JSON.stringify([methods, settings, isPartial])
      this.#texts.set(description, text)
      if (!rows.has(text) && text.length <= room) {
        room -= text.length
        rows.set(text, { nodes: [], methods, settings, isPartial })
      }
      rows.get(text)?.nodes.push(uuid)
    }

    const present = [...rows.values()]
    const absent = this.#absentRow(present)
    const isListed = absent.settings.length > 0 && JSON.stringify(absent).length <= room
    this.#rows = isListed ? [...present, absent] : present
    return this.#rows
  }

  /** See `Overview.secrets`. */
  secrets(): SettingKey[] {
    return [...this.#secrets.values()]
  }

  /** See `Overview.formless`. */
  formless(): Record<string, string[]> {
    const byNode: Record<string, string[]> = {}
    for (const { uuid } of [this.#lyre, ...this.#lyre.peers()]) {
      const description = this.get(uuid)
      if (description === undefined) continue
      const advice = this.#advice.get(description) ?? adviceOn(description)
      this.#advice.set(description, advice)
      if (advice.length > 0) byNode[uuid] = advice
    }
    return byNode
  }

  /** The last known settings of the maps that a keeper holds while their programs are off. */
  #absentRow(present: readonly DescriptionRow[]): DescriptionRow {
    const undescribed = new Set(listMaps(this.#lyre).map(({ name }) => name))
    for (const { map } of present.flatMap((row) => row.settings)) undescribed.delete(map)
    const settings = this.#rows
      .flatMap((row) => row.settings)
      .filter(({ map }) => undescribed.has(map))
    return { nodes: [], methods: [], settings, isPartial: false }
  }

  close(): void {
    this.#watch?.close()
  }

  #beginWatching(): void {
    try {
      this.#watch ??= watchDescriptions(this.#lyre, ({ uuid }) => {
        this.#noteSecrets(this.get(uuid))
        this.#onChange(uuid)
      })
    } catch (error) {
      // The node can join no more groups, which the overview reports for its other lists.
      if (!(error instanceof UsageError)) throw error
    }
  }

  #ownDescription(): Description | undefined {
    const message = describerOf(this.#lyre)?.message()
    if (message !== undefined && message !== this.#own?.message) {
      this.#own = { message, description: decodeDescription([message]) }
      this.#noteSecrets(this.#own.description)
    }
    return this.#own?.description
  }

  #noteSecrets(description: Description | undefined): void {
    for (const { map, key, schema } of description?.settings ?? [])
      if (hasSecret(readField(schema))) this.#secrets.set(`${map}*${key}`, { map, key })
  }
}
