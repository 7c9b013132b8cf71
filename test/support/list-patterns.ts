/**
 * Makes the pattern of a list in t.match() or t.has() refuse further elements, such as an extra
 * warning. A bare array accepts them.
 */
export function wholeList(patterns: readonly unknown[]): object {
  return { ...patterns, length: patterns.length }
}
