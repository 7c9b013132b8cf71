// The building blocks of the file's format. Each one reads a value and has its JSON Schema, so
// that editors and commands agree.

import type { Node } from 'jsonc-parser'
import { suggestName } from '../base/nearest-name.ts'
import { UsageError } from '../errors.ts'

export interface Shape<Value> {
  readonly schema: object
  /** @throws Mistake */
  read(node: Node): Value
}

export type ValueOf<Some> = Some extends Shape<infer Value> ? Value : never

type Fields = Readonly<Record<string, Shape<unknown>>>
type Values<All extends Fields> = { readonly [Key in keyof All]: ValueOf<All[Key]> }

function primitive<Value>(type: Node['type'], what: string): Shape<Value> {
  return {
    schema: { type },
    read(node) {
      if (node.type === type) return node.value
      throw new Mistake(node, `it has to be ${what}`)
    },
  }
}

export const string: Shape<string> = primitive('string', 'a string in double quotes')
export const number: Shape<number> = primitive('number', 'a number without quotes')
export const boolean: Shape<boolean> = primitive('boolean', 'true or false, without quotes')

/** Adds the text that editors show. */
export function described<Value>(description: string, shape: Shape<Value>): Shape<Value> {
  return { ...shape, schema: { description, ...shape.schema } }
}

/**
 * Passes a value through a parser that throws UsageError.
 * @param schema further keywords.
 */
export function parsed<Raw, Value>(
  shape: Shape<Raw>,
  parse: (raw: Raw) => Value,
  schema: object = {},
): Shape<Value> {
  return {
    schema: { ...shape.schema, ...schema },
    read(node) {
      try {
        return parse(shape.read(node))
      } catch (error) {
        throw error instanceof UsageError ? new Mistake(node, error.message) : error
      }
    },
  }
}

/** @param rule the message for a string that does not match. */
export function matching(pattern: RegExp, rule: string): Shape<string> {
  const check = (text: string): string => {
    if (pattern.test(text)) return text
    throw new UsageError(rule)
  }
  return parsed(string, check, { pattern: pattern.source })
}

/** An array in which no item occurs twice. */
export function list<Item>(item: Shape<Item>): Shape<readonly Item[]> {
  return {
    schema: { type: 'array', items: item.schema, uniqueItems: true },
    read(node) {
      if (node.type !== 'array') throw new Mistake(node, 'it has to be a list in [ ]')
      const { children = [] } = node
      const items = children.map((child) => item.read(child))
      refuseDuplicates(children)
      return items
    },
  }
}

/** An object whose keys the user chooses. */
export function map<Value>(
  key: Shape<string>,
  value: Shape<Value>,
): Shape<ReadonlyMap<string, Value>> {
  return {
    schema: { type: 'object', propertyNames: key.schema, additionalProperties: value.schema },
    read: (node) =>
      new Map(propertiesOf(node).map(([name, child]) => [key.read(name), value.read(child)])),
  }
}

interface ObjectRules<Needed> {
  readonly required?: readonly Needed[]
  /** The word for a key in messages. */
  readonly noun?: string
  /** Advice for keys that users expect here, but that belong elsewhere. */
  readonly misplaced?: ReadonlyMap<string, string>
}

/** An object with fixed keys. */
export function object<All extends Fields, Needed extends keyof All & string = never>(
  fields: All,
  { required = [], noun = 'setting', misplaced }: ObjectRules<Needed> = {},
): Shape<Partial<Values<All>> & Pick<Values<All>, Needed>> {
  const shapes = new Map(Object.entries(fields))
  const properties = Object.fromEntries([...shapes].map(([key, { schema }]) => [key, schema]))
  const shapeOf = (key: Node): Shape<unknown> => {
    const shape = shapes.get(key.value)
    if (shape !== undefined) return shape
    const advice = misplaced?.get(key.value) ?? suggestName(key.value, [...shapes.keys()], noun)
    throw new Mistake(key, `there is no such ${noun}; ${advice}`)
  }

  return {
    schema: {
      type: 'object',
      properties,
      ...(required.length > 0 && { required }),
      additionalProperties: false,
    },
    read(node) {
      const values = Object.fromEntries(
        propertiesOf(node).map(([key, child]) => [key.value, shapeOf(key).read(child)]),
      )
      const missing = required.find((key) => !Object.hasOwn(values, key))
      if (missing !== undefined) throw new Mistake(node, `"${missing}" is missing`)
      return values
    },
  }
}

function propertiesOf(node: Node): [key: Node, value: Node][] {
  if (node.type !== 'object') throw new Mistake(node, 'it has to be an object in { }')
  const properties = (node.children ?? []).map(({ children }) => children as [Node, Node])
  refuseDuplicates(properties.map(([key]) => key))
  return properties
}

function refuseDuplicates(nodes: readonly Node[]): void {
  const seen = new Set<unknown>()
  for (const node of nodes) {
    if (seen.has(node.value)) throw new Mistake(node, `${node.value} occurs twice: remove one`)
    seen.add(node.value)
  }
}

/** A wrong key or value. */
export class Mistake extends Error {
  readonly node: Node

  constructor(node: Node, message: string) {
    super(message)
    this.node = node
  }
}
