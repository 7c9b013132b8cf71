// What the programs have declared about the keys of one map.

import type { SettingDescription } from '../../../protocol/descriptions/descriptions.ts'
import { type Field, readField } from '../../../protocol/descriptions/fields.ts'
import { entryOfKey } from '../../../protocol/descriptions/reading.ts'
import type { Overview, SettingRight } from '../../shared/operations.ts'
import { hasSecret, unmasked } from '../../shared/secrets.ts'
import { groupBy } from '../group-by.ts'

export interface Setting {
  /** A key, or a pattern with `*`. */
  readonly key: string
  readonly field: Field
  /** What the programs read while the key is not set. Undefined if they disagree. */
  readonly default: unknown
}

const SECRET: Field = { kind: 'other', isSecret: true }

/** What a page knows about the keys of all maps. */
export type Declarations = Pick<Overview, 'descriptions' | 'secrets'>

export class DeclaredSettings {
  /** The declared keys, without patterns. */
  readonly keys: readonly string[]
  readonly patterns: readonly string[]
  /** Whether a present program declares keys. Those of an absent one may still be known. */
  readonly hasProgram: boolean
  readonly #settings: readonly Setting[]
  readonly #secrets: readonly SettingRight[]
  readonly #shownKey: string | undefined

  /** @param shownKey the key whose secrets the user has asked to see. */
  constructor(map: string, { descriptions: rows, secrets }: Declarations, shownKey?: string) {
    const declared = rows.flatMap(({ settings }) => settings.filter((each) => each.map === map))
    const described = Array.from(
      groupBy(declared, ({ key }) => key),
      ([key, all]) => merge(key, all),
    )
    this.hasProgram = rows.some(
      ({ nodes, settings }) => nodes.length > 0 && settings.some((each) => each.map === map),
    )
    const names = described.map(({ key }) => key)
    this.keys = names.filter((name) => !name.includes('*'))
    this.patterns = names.filter((name) => name.includes('*'))

    this.#shownKey = shownKey
    this.#secrets = secrets.filter((each) => each.map === map)
    // A secret stays one while its program is away.
    const remembered = this.#secrets
      .filter(({ key }) => !names.includes(key))
      .map(({ key }): Setting => ({ key, field: SECRET, default: undefined }))
    this.#settings = [...described, ...remembered]
  }

  get(key: string): Setting | undefined {
    const setting = entryOfKey(this.#settings, key)
    if (setting === undefined || key !== this.#shownKey) return setting
    return { ...setting, field: unmasked(setting.field) }
  }

  /** Whether a key has a secret, even if that is shown now. */
  isSecret(key: string): boolean {
    return hasSecret(entryOfKey(this.#settings, key)?.field)
  }

  /** Whether a key has a secret, and a tab has the right to change it. */
  mayShow(key: string): boolean {
    return this.isSecret(key) && entryOfKey(this.#secrets, key)?.isAllowed === true
  }

  /** A pattern has one title for many keys, so these keep their names. */
  titleOf(key: string): string {
    return this.#settings.find((setting) => setting.key === key)?.field.title ?? key
  }
}

/**
 * The first schema makes the form, unless another has a secret. The other holders can still object
 * before a value is saved.
 */
function merge(key: string, all: readonly SettingDescription[]): Setting {
  const fields = all.flatMap(({ schema }) => (schema === undefined ? [] : readField(schema)))
  const field = fields.find(hasSecret) ?? fields[0] ?? readField(undefined)
  const defaults = all.map((each) => each.default).filter((value) => value !== undefined)
  const isAgreed = new Set(defaults.map((value) => JSON.stringify(value))).size === 1
  return {
    key,
    field: { ...field, default: undefined },
    default: isAgreed ? defaults[0] : undefined,
  }
}
