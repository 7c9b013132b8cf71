// Decides whether a number in JSON survives as a double. JSON.parse() silently rounds the others.

/** The largest double has 309 digits before its point. */
const LENGTH_MAX = 400
/** The limit of toPrecision(). */
const PRECISION_MAX = 100
/**
 * A fraction as `date +%s.%N` and `bc -l` print it. Two long numbers with a dot between them are
 * more likely an id.
 */
const MEASUREMENT = /^-?(\d{1,12}\.\d{1,9}|\d{1,6}\.\d+)$/

/** Whether JSON.parse() keeps the digits of this number, except the last ones of a measurement. */
export function keepsDigits(literal: string): boolean {
  if (literal.length > LENGTH_MAX) return false
  const number = Number(literal)
  if (!Number.isFinite(number)) return false
  if (MEASUREMENT.test(literal) && number !== 0) return true
  const digits = digitsOf(literal)
  if (digits === digitsOf(String(number))) return true
  // Accept extra digits that match the double, because C prints 0.1 as 0.10000000000000001. Plain
  // integers must round-trip exactly.
  if (Number.isInteger(number) && !/e/i.test(literal)) return false
  return digits === digitsOf(number.toPrecision(Math.min(digits.length, PRECISION_MAX)))
}

/** The digits from the first to the last that is not 0. */
function digitsOf(literal: string): string {
  const [mantissa = ''] = literal.split(/e/i, 1)
  return /[1-9](\d*[1-9])?/.exec(mantissa.replace('.', ''))?.[0] ?? ''
}
