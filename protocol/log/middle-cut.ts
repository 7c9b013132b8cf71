// Shortens a text in the middle, because an error often ends with its cause and its stack.
// Spec: log.md 4.4.

import { ELLIPSIS } from './field-conversion.ts'

/** The two ends of a text, with about `length` characters in all, around an ellipsis. */
export function withoutMiddle(text: string, length: number): string {
  const tailLength = Math.floor(length / 2)
  // Do not cut between the halves of a surrogate pair.
  const head = text.slice(0, length - tailLength).replace(/[\ud800-\udbff]$/, '')
  const tail = text.slice(text.length - tailLength).replace(/^[\udc00-\udfff]/, '')
  return head + ELLIPSIS + tail
}

/** The longest result of withoutMiddle() whose size is at most `bytesMax`. */
export function fitEnds(text: string, bytesMax: number, bytesOf: (text: string) => number): string {
  let low = 0
  let high = Math.min(text.length - 1, bytesMax - bytesOf(ELLIPSIS))
  // Plain ASCII needs no search.
  if (bytesOf(withoutMiddle(text, Math.max(0, high))) <= bytesMax) low = high
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (bytesOf(withoutMiddle(text, middle)) <= bytesMax) low = middle
    else high = middle - 1
  }
  return withoutMiddle(text, Math.max(0, low))
}
