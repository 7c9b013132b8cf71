// Turns a foreign JSON Schema into the fields of a form. It never throws, and runs in browsers too.
// Spec: descriptions.md 3.

/** What fields of all kinds have. */
export interface FieldNotes {
  readonly title?: string | undefined
  readonly description?: string | undefined
  readonly unit?: string | undefined
  /** The method that changes this value, as `SERVICE.METHOD`. */
  readonly call?: string | undefined
  /** The validator's default. For a setting, only the `default` of its entry is in effect. */
  readonly default?: Scalar | undefined
  /** Whether this argument or property may be left out. */
  readonly isOptional?: boolean | undefined
  readonly isNullable?: boolean | undefined
  /** Whether a form has to mask it (descriptions.md 3.5). */
  readonly isSecret?: boolean | undefined
}

/** What a summary has of a numeric field, in the order of its columns. */
export const FIGURES = ['min', 'mean', 'max', 'sum'] as const

export type Figure = (typeof FIGURES)[number]

/** What a field says about its column in an export. */
export interface ColumnNotes extends Pick<FieldNotes, 'title' | 'unit'> {
  /** The figures that make sense for it. Default: all. */
  readonly figures?: readonly Figure[] | undefined
}

export type Scalar = string | number | boolean | null

export interface BooleanField extends FieldNotes {
  readonly kind: 'boolean'
}

export interface NumberField extends FieldNotes {
  readonly kind: 'number'
  readonly isInteger: boolean
  readonly min?: number | undefined
  readonly max?: number | undefined
  /** Whether `min` itself is invalid. Never with a step, because `min` is then a multiple of it. */
  readonly excludesMin?: boolean | undefined
  readonly excludesMax?: boolean | undefined
  /** Valid numbers are multiples of this. Integers always have one. */
  readonly step?: number | undefined
}

export interface Choice {
  readonly value: Scalar
  /** The title of the option, or else its value as a string. */
  readonly title: string
}

export interface ChoiceField extends FieldNotes {
  readonly kind: 'choice'
  readonly choices: readonly Choice[]
}

export interface StringField extends FieldNotes {
  readonly kind: 'string'
  readonly minLength?: number | undefined
  readonly maxLength?: number | undefined
  /** Such as `email` or `date`. */
  readonly format?: string | undefined
}

export type ScalarField = BooleanField | NumberField | ChoiceField | StringField

export interface ObjectField extends FieldNotes {
  readonly kind: 'object'
  readonly properties: readonly { readonly name: string; readonly field: ScalarField }[]
}

/** Any JSON. */
export interface OtherField extends FieldNotes {
  readonly kind: 'other'
  /** For a list that can have any of these. */
  readonly options?: readonly Choice[] | undefined
}

export type Field = ScalarField | ObjectField | OtherField

type Keyword = (typeof KEYWORDS)[number] | '$ref' | 'isNullable'
type Schema = Readonly<Record<string, unknown> & Partial<Record<Keyword, unknown>>>

/** References let a small schema stand for a huge one, so the subschemas read are counted. */
const STEPS_MAX = 2_000
const REFERENCES_MAX = 8
/** For the arguments of a method, and the properties of an object. */
const FIELDS_MAX = 64
const TEXT_LENGTH_MAX = 255
/** The keywords that are read. Copying all others would take as long as a peer likes. */
const KEYWORDS = [
  'title',
  'description',
  'unit',
  'call',
  'figures',
  'x-figures',
  'x-unit',
  'x-call',
  'default',
  'type',
  'enum',
  'const',
  'anyOf',
  'oneOf',
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
  'minLength',
  'maxLength',
  'format',
  'writeOnly',
  'properties',
  'additionalProperties',
  'required',
  'prefixItems',
  'items',
  'minItems',
  'maxItems',
] as const

/** The field for a value or a setting. Its kind is `other` if the schema is missing or unusable. */
export function readField(schema: unknown): Field {
  return new FieldReader(schema).field(schema)
}

/**
 * The notes of the property to which these keys lead, whatever its type. It has none if two
 * alternatives of a union state different titles or units, because they then mean different things.
 */
export function readNotesAt(schema: unknown, path: readonly string[]): ColumnNotes {
  const all = new FieldReader(schema).schemasAt(schema, path)
  const stated = (name: 'title' | 'unit'): string[] => [
    ...new Set(all.flatMap((one) => notesOf(one)[name] ?? [])),
  ]
  const titles = stated('title')
  const units = stated('unit')
  if (titles.length > 1 || units.length > 1) return {}

  const lists = all.map((one) => one.figures ?? one['x-figures']).filter(isListOfFigures)
  const figures = FIGURES.filter((figure) => lists.some((list) => list.includes(figure)))
  return { title: titles[0], unit: units[0], ...(lists.length > 0 && { figures }) }
}

/**
 * The property to which these keys lead, also inside lists and records.
 * @returns undefined if no alternative has a place for it.
 */
export function readPropertyAt(
  schema: unknown,
  path: readonly string[],
): { readonly hasDefault: boolean } | undefined {
  const all = new FieldReader(schema).schemasAt(schema, path, true)
  return all.length === 0 ? undefined : { hasDefault: all.some((one) => 'default' in one) }
}

/** A field for each argument of a method. Undefined unless the schema lists all of them. */
export function readArguments(schema: unknown): Field[] | undefined {
  const reader = new FieldReader(schema)
  const { prefixItems, items, minItems, maxItems } = reader.resolve(schema)
  const listed = maxItems === 0 ? [] : prefixItems
  if (!Array.isArray(listed) || listed.length > FIELDS_MAX || items) return undefined

  // Some converters give a tuple no length at all, although it needs each item.
  const requiredCount = numberOf(minItems) ?? (maxItems === undefined ? listed.length : 0)
  return listed.map((item, at) => ({ ...reader.field(item), isOptional: at >= requiredCount }))
}

/** Whether a schema marks its value as a secret. */
export function isSecretSchema(given: unknown): boolean {
  const { writeOnly, format } = schemaOf(given)
  return writeOnly === true || format === 'password'
}

class FieldReader {
  readonly #root: Schema
  #stepsLeft = STEPS_MAX

  constructor(root: unknown) {
    this.#root = schemaOf(root)
  }

  field(given: unknown, isNested = false): Field {
    const schema = this.#withoutNull(this.resolve(given))
    const field = this.#fieldOf(schema, isNested)
    if (field.kind !== 'object')
      return this.#containsSecret(given) ? { ...field, isSecret: true } : field
    if (!isSecretSchema(schema)) return field

    const properties = field.properties.map(({ name, field }) => ({
      name,
      field: { ...field, isSecret: true },
    }))
    return { ...field, properties, isSecret: true }
  }

  #fieldOf(schema: Schema, isNested: boolean): Field {
    const notes = notesOf(schema)
    const options = 'const' in schema ? [schema.const] : (schema.enum ?? alternativesOf(schema))
    if (Array.isArray(options)) {
      const choices = this.#choices(schema)
      return choices?.length ? { ...notes, kind: 'choice', choices } : { ...notes, kind: 'other' }
    }

    const { type } = schema
    if (type === 'boolean') return { ...notes, kind: 'boolean' }
    if (type === 'number' || type === 'integer') return { ...notes, ...numberFieldOf(schema) }
    if (type === 'string') return { ...notes, ...stringFieldOf(schema) }
    if (type === 'array' && schema.prefixItems === undefined) {
      const options = this.#choices(this.resolve(schema.items))
      if (options?.length) return { ...notes, kind: 'other', options }
    }
    const properties = type === 'object' && !isNested ? this.#properties(schema) : undefined
    return properties ? { ...notes, kind: 'object', properties } : { ...notes, kind: 'other' }
  }

  /**
   * The schemas of the property to which these keys lead, from all alternatives that name it.
   * @param entersAll whether the keys also lead into the items of a list and the values of a
   *   record.
   */
  schemasAt(given: unknown, path: readonly string[], entersAll = false): Schema[] {
    const schema = this.#withoutNull(this.resolve(given))
    const [key, ...rest] = path
    if (key === undefined) return [schema]

    const properties = schemaOf(schema.properties)
    const anyKey = entersAll && schema.additionalProperties
    const own = Object.hasOwn(properties, key) ? properties[key] : anyKey
    const items = entersAll && schema.items !== undefined ? [schema.items] : []
    const others = [alternativesOf(schema) ?? [], items].flat()
    return [
      ...(own ? this.schemasAt(own, rest, entersAll) : []),
      ...others.flatMap((other) => this.schemasAt(other, path, entersAll)),
    ]
  }

  /** Merges a schema with those that it refers to. Its own keywords win. */
  resolve(given: unknown): Schema {
    const merged: Record<string, unknown> = {}
    let schema = schemaOf(given)
    for (let count = 0; count <= REFERENCES_MAX && this.#spend(1); count++) {
      for (const word of KEYWORDS) {
        if (word in schema && !(word in merged)) merged[word] = schema[word]
      }
      const target = this.#targetOf(schema)
      if (target === undefined) return merged
      schema = target
    }
    return {}
  }

  /** Undefined if the schema has no reference that may be followed. */
  #targetOf({ $ref }: Schema): Schema | undefined {
    const [, place, name] = /^#\/(\$defs|definitions)\/(.+)/.exec(textOf($ref) ?? '') ?? []
    if (place === undefined || name === undefined) return undefined
    const key = name.replaceAll('~1', '/').replaceAll('~0', '~')
    return schemaOf(schemaOf(this.#root[place])[key])
  }

  /** Visits each part once. It spends no steps, because a search that gave up would leak. */
  #containsSecret(given: unknown): boolean {
    const parts = new Set([given])
    for (const part of parts) {
      if (isSecretSchema(part)) return true
      const schema = schemaOf(part)
      for (const inner of [...Object.values(schema), this.#targetOf(schema)]) parts.add(inner)
    }
    return false
  }

  /** Unwraps both ways to write "this type or null". */
  #withoutNull(schema: Schema): Schema {
    const { type, anyOf: _, oneOf: __, ...outer } = schema
    const pair = Array.isArray(type) ? type : alternativesOf(schema)
    if (!Array.isArray(pair) || pair.length !== 2) return schema
    const others = pair
      .map((each) => (typeof each === 'string' ? { type: each } : this.resolve(each)))
      .filter((each) => each.type !== 'null')
    return others.length === 1 ? { ...others[0], ...outer, isNullable: true } : schema
  }

  #choices(schema: Schema): Choice[] | undefined {
    const alternatives = alternativesOf(schema)
    const choices: Choice[] = []
    for (const given of Array.isArray(alternatives) ? alternatives : [schema]) {
      const option = this.resolve(given)
      const single = option.type === 'null' ? null : option.const
      const values = single === undefined ? option.enum : [single]
      if (!Array.isArray(values) || !this.#spend(values.length)) return undefined
      if (!values.every(isScalar)) return undefined
      const title = given !== schema && values.length === 1 ? textOf(option.title) : undefined
      for (const value of values) choices.push({ value, title: title ?? String(value) })
    }
    return choices
  }

  #properties({ properties, required }: Schema): ObjectField['properties'] | undefined {
    const entries = Object.entries(schemaOf(properties))
    const needed: unknown[] = Array.isArray(required) ? required : []
    if (!this.#spend(entries.length + needed.length)) return undefined
    if (entries.length === 0 || entries.length > FIELDS_MAX) return undefined

    const fields: { name: string; field: ScalarField }[] = []
    for (const [name, schema] of entries) {
      const field = this.field(schema, true)
      if (field.kind === 'other' || field.kind === 'object' || !isScalar(name)) return undefined
      fields.push({ name, field: { ...field, isOptional: !needed.includes(name) } })
    }
    return fields
  }

  #spend(steps: number): boolean {
    this.#stepsLeft -= steps
    return this.#stepsLeft >= 0
  }
}

function notesOf(schema: Schema): FieldNotes {
  return withoutUndefined({
    title: textOf(schema.title),
    description: textOf(schema.description),
    unit: textOf(schema.unit ?? schema['x-unit']),
    call: textOf(schema.call ?? schema['x-call']),
    default: isScalar(schema.default) ? schema.default : undefined,
    isNullable: schema.isNullable === true || undefined,
  })
}

function numberFieldOf(schema: Schema): NumberField {
  const isInteger = schema.type === 'integer'
  const multiple = numberOf(schema.multipleOf) ?? 0
  const usualStep = isInteger ? 1 : undefined
  const step = multiple > (usualStep ?? 0) ? multiple : usualStep
  const lower = limitOf(schema.minimum, schema.exclusiveMinimum, step, 1)
  const upper = limitOf(schema.maximum, schema.exclusiveMaximum, step, -1)
  return withoutUndefined({
    kind: 'number',
    isInteger,
    step,
    min: lower?.limit,
    max: upper?.limit,
    excludesMin: lower?.isExcluded || undefined,
    excludesMax: upper?.isExcluded || undefined,
  })
}

/**
 * The tighter of two limits, moved to a valid step.
 * @param inward 1 for a lower limit.
 */
function limitOf(
  inclusive: unknown,
  exclusive: unknown,
  step: number | undefined,
  inward: 1 | -1,
): { limit: number; isExcluded: boolean } | undefined {
  const closed = numberOf(inclusive)
  const open = numberOf(exclusive)
  const isExcluded = open !== undefined && (closed === undefined || (open - closed) * inward >= 0)
  const limit = isExcluded ? open : closed
  if (limit === undefined) return undefined
  if (step === undefined) return { limit, isExcluded }

  const steps = rounded((limit * inward) / step)
  const whole = isExcluded ? Math.floor(steps) + 1 : Math.ceil(steps)
  return { limit: numberOf(rounded(whole * step * inward)) ?? limit, isExcluded: false }
}

/** Removes the error of binary fractions, as in 3 * 0.1. */
function rounded(number: number): number {
  return Number(number.toPrecision(15))
}

function stringFieldOf({ minLength, maxLength, format }: Schema): StringField {
  return withoutUndefined({
    kind: 'string',
    minLength: numberOf(minLength),
    maxLength: numberOf(maxLength),
    format: textOf(format),
  })
}

function alternativesOf(schema: Schema): unknown {
  return schema.anyOf ?? schema.oneOf
}

function schemaOf(given: unknown): Schema {
  return typeof given === 'object' && given !== null ? (given as Schema) : {}
}

/** Zod gives each integer the limits of safe integers, which mean nothing to a person. */
function numberOf(given: unknown): number | undefined {
  return typeof given === 'number' && Math.abs(given) < Number.MAX_SAFE_INTEGER ? given : undefined
}

function textOf(given: unknown): string | undefined {
  return (typeof given === 'string' && given.slice(0, TEXT_LENGTH_MAX).trim()) || undefined
}

function isListOfFigures(given: unknown): given is Figure[] {
  return Array.isArray(given) && given.every((one) => FIGURES.includes(one))
}

function isScalar(given: unknown): given is Scalar {
  if (typeof given === 'string') return given.length <= TEXT_LENGTH_MAX
  return given === null || typeof given === 'boolean' || Number.isFinite(given)
}

function withoutUndefined<const Given extends object>(given: Given): Given {
  return Object.fromEntries(Object.entries(given).filter(([, each]) => each !== undefined)) as Given
}
