// Reads the numbers that a user types, in the locale of the browser.

import { isDecimal } from '../../shared/values.ts'
import { DECIMAL_SIGN } from '../text-formatting.ts'

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i
/** The sign in this could be a decimal sign, or separate thousands. */
const THOUSANDS = /^([+-]?[1-9]\d*)([.,])(\d{3})$/
const DIGIT = /\p{Nd}/u

/**
 * A number with a decimal point, or undefined for any other text. Both a point and a comma count,
 * because the keypad of a phone may have only one of them.
 */
export function decimalOf(typed: string): string | undefined {
  const text = withAsciiDigits(typed).trim().replace(/[,٫]/, '.').replace(DECIMAL_SIGN, '.')
  return DECIMAL.test(text) ? text : undefined
}

/** The question about a number that can mean two things, such as 1.500 in German. */
export function questionAbout(typed: string): string | undefined {
  const [, whole, sign, digits = ''] = THOUSANDS.exec(withAsciiDigits(typed).trim()) ?? []
  if (whole === undefined || sign === DECIMAL_SIGN) return undefined

  // An answer with three decimals could be read as thousands again, so it gets a fourth.
  const decimals = digits.endsWith('0') ? digits.replace(/0+$/, '') : `${digits}0`
  const small = decimals === '' ? whole : `${whole}${DECIMAL_SIGN}${decimals}`
  return `Do you mean ${whole}${digits} or ${small}? Enter one of these.`
}

/** The text of a field for JSON, in which a single number may be written as in the locale. */
export function jsonWordOf(typed: string): string {
  const decimal = decimalOf(typed)
  if (decimal === undefined) return typed
  const isLocal = withAsciiDigits(typed) !== typed && isDecimal(decimal)
  return isLocal || typed.includes(DECIMAL_SIGN) ? decimal : typed
}

/**
 * Replaces the digits of all scripts and the minus sign. It removes the invisible marks that
 * languages written from right to left put around a sign.
 */
export function withAsciiDigits(typed: string): string {
  return typed
    .replace(/\p{Bidi_Control}/gu, '')
    .replaceAll('\u2212', '-')
    .replace(/\p{Nd}/gu, asciiDigitOf)
}

/** Unicode has the digits of each script in a row from 0 to 9, and some rows follow each other. */
function asciiDigitOf(digit: string): string {
  const code = digit.codePointAt(0)!
  let first = code
  while (DIGIT.test(String.fromCodePoint(first - 1))) first--
  return String((code - first) % 10)
}
