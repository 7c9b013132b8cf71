// The warning `date-as-string`: values, maps and feeds hold JSON, in which a Date is a string.

import { type Path, placeOf } from '../../../protocol/base/plain-data.ts'
import { captureSite } from '../../base/call-site.ts'
import { usageWarningsOf } from './usage-warnings.ts'

/**
 * @param dates the places of the Dates in what the program has written.
 * @param validated what its validator gives to readers, if it has one.
 */
export function warnOfDates(
  node: object,
  what: string,
  dates: readonly Path[],
  validated?: unknown,
): void {
  const isString = (path: Path): boolean =>
    typeof path.reduce((inner, key) => Object(inner)[key], validated) === 'string'
  const lost = validated === undefined ? dates[0] : dates.find(isString)
  if (lost === undefined || !usageWarningsOf(node).mayWarn('date-as-string')) return

  const text = `${what} has a Date${placeOf(lost)}, which readers get as a string: write date.getTime() or date.toISOString(), or restore it with a validator such as z.coerce.date()`
  usageWarningsOf(node).warn('date-as-string', text, captureSite())
}
