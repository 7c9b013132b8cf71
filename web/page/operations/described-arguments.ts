// The arguments of a method whose nodes describe them.

import { type Field, readArguments } from '../../../protocol/descriptions/fields.ts'
import type { DescriptionRow, ServiceNode } from '../../shared/operations.ts'
import { type Edits, type Filled, fill } from '../fields/field-texts.ts'

/** What a user has entered for such a method. */
export class DescribedArguments {
  readonly fields: readonly Field[]
  /** Whether the user has tried to call since the last edit. */
  showsMistakes = false
  readonly #edits: Edits[] = []

  constructor(fields: readonly Field[]) {
    this.fields = fields
  }

  get filled(): Filled[] {
    return fillArguments(this.fields, this.#edits)
  }

  edit(index: number, name: string, text: string): void {
    this.#edits[index] = new Map(this.#edits[index]).set(name, text)
    this.showsMistakes = false
  }
}

/** Undefined unless all nodes that may get the call describe the method alike. */
export function argumentFieldsOf(
  rows: readonly DescriptionRow[],
  targets: readonly ServiceNode[],
  service: string | undefined,
  method: string | undefined,
): Field[] | undefined {
  const programs = new Set(
    targets.map(({ uuid }) => rows.find(({ nodes }) => nodes.includes(uuid))),
  )
  const schemas = [...programs].map(
    (row) =>
      row?.methods.find((each) => each.service === service && each.method === method)?.schema,
  )
  const isAgreed = new Set(schemas.map((schema) => JSON.stringify(schema))).size === 1
  return isAgreed ? readArguments(schemas[0]) : undefined
}

/** An optional argument is needed once a later one is given, because a call has no gaps. */
export function fillArguments(fields: readonly Field[], edits: readonly Edits[]): Filled[] {
  const fillAt = (field: Field, index: number): Filled => fill(field, edits[index] ?? new Map())
  const last = fields.findLastIndex(
    (field, index) => !field.isOptional || (index in edits && fillAt(field, index).word !== ''),
  )
  return fields.map((field, index) => {
    if (index > last) return { ...fillAt(field, index), word: '' }
    return fillAt(index < last ? { ...field, isOptional: false } : field, index)
  })
}
