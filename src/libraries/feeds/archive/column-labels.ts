// Takes the titles and units of an export's columns from the schema of the logger's feed.

import { readNotesAt } from '../../../../protocol/descriptions/fields.ts'
import type { FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { columnNamesOf } from './entry-table.ts'
import type { ColumnLabel } from './export-parts.ts'

/**
 * A label for each field with a title, a unit or figures. Fields with equal labels also get their
 * names.
 * @param schema as JSON Schema.
 */
export function labelsOf(fields: readonly FieldPath[], schema: unknown): ColumnLabel[] {
  const labels = columnNamesOf(fields).flatMap((name, index) => {
    const { title, unit, figures } = readNotesAt(schema, fields[index] as FieldPath)
    return title || unit || figures
      ? { name, title: title ?? name, unit, ...(figures && { figures }) }
      : []
  })

  return labels.map((label) => {
    const equals = labels.filter(({ title, unit }) => title === label.title && unit === label.unit)
    return equals.length > 1 ? { ...label, title: `${label.title}: ${label.name}` } : label
  })
}
