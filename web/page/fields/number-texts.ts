// Reads the numbers that a user types, in the locale of the browser.

import { DECIMAL_SIGN } from '../text-formatting.ts'

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i
/** The sign in this could be a decimal sign, or separate thousands. */
const THOUSANDS = /^([+-]?[1-9]\d*)([.,])(\d{3})$/

/**
 * A number with a decimal point, or undefined for any other text. Both a point and a comma count,
 * because the keypad of a phone may have only one of them.
 */
export function decimalOf(typed: string): string | undefined {
  const text = typed.trim().replace(',', '.').replace(DECIMAL_SIGN, '.')
  return DECIMAL.test(text) ? text : undefined
}

/** The question about a number that can mean two things, such as 1.500 in German. */
export function questionAbout(typed: string): string | undefined {
  const [, whole, sign, digits = ''] = THOUSANDS.exec(typed.trim()) ?? []
  if (whole === undefined || sign === DECIMAL_SIGN) return undefined

  // An answer with three decimals could be read as thousands again, so it gets a fourth.
  const decimals = digits.endsWith('0') ? digits.replace(/0+$/, '') : `${digits}0`
  const small = decimals === '' ? whole : `${whole}${DECIMAL_SIGN}${decimals}`
  return `Do you mean ${whole}${digits} or ${small}? Enter one of these.`
}

/** The text of a field for JSON, in which a single number may have the browser's decimal sign. */
export function jsonWordOf(typed: string): string {
  const hasOwnSign = typed.includes(DECIMAL_SIGN)
  return (hasOwnSign ? decimalOf(typed) : undefined) ?? typed
}
