// Rounds the readings on cards for people.

import type { ValueRow } from '../../shared/values.ts'
import { fixed, formatted, localized, plain } from '../text-formatting.ts'

const DIGITS = 4
/** A number with no more decimals is as its program means it, such as the dial of a meter. */
const KEPT_DECIMALS = 3
/** Further digits are the noise of floating point, as in 0.1 + 0.2. */
const EXACT_DIGITS = 12
/** A smaller number gets an exponent. */
const PLAIN_MIN = 1e-4
const DECIMALS_MAX = 12

/** Making a format takes far longer than using it. */
const formats = new Map<string, Intl.NumberFormat>()

/**
 * A number has the digits of its hint or its step, and else a long fraction has about four.
 * Strings stay as they are.
 * @param locale Default: that of the browser.
 */
export function forPeople(row: ValueRow, locale?: string): [value: string, unit: string] {
  const { text, wording, number, isNumber, step, unit = '' } = row
  const decimals = row.decimals ?? (step === undefined ? undefined : decimalsOf(step))
  if (wording !== undefined || number === undefined || !isNumber)
    return formatted(wording ?? text, row)
  if (Number.isInteger(number) && !(decimals && Number.isSafeInteger(number)))
    return [localized(text), plain(unit)]

  const options = optionsFor(Math.abs(number), decimals)
  const key = JSON.stringify([locale, options])
  const format =
    formats.get(key) ?? new Intl.NumberFormat(locale, { useGrouping: false, ...options })
  formats.set(key, format)
  return [
    format.format(decimals === undefined ? number : Number(fixed(number, decimals))),
    plain(unit),
  ]
}

function optionsFor(size: number, decimals: number | undefined): Intl.NumberFormatOptions {
  if (decimals !== undefined)
    return { minimumFractionDigits: decimals, maximumFractionDigits: decimals }
  if (size < PLAIN_MIN) return { maximumSignificantDigits: DIGITS, notation: 'scientific' }

  const isShort = decimalsOf(Number(size.toPrecision(EXACT_DIGITS))) <= KEPT_DECIMALS
  const rounded = Math.max(1, DIGITS - 1 - Math.floor(Math.log10(size)))
  return { minimumFractionDigits: 1, maximumFractionDigits: isShort ? KEPT_DECIMALS : rounded }
}

function decimalsOf(step: number): number {
  let decimals = 0
  while (decimals < DECIMALS_MAX && Number(step.toFixed(decimals)) !== step) decimals++
  return decimals
}
