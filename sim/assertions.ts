// Recognizes the failed assertions of test libraries.

/** node:assert, Chai and Vitest give their errors one name. Jest adds a field instead. */
export function isAssertion(error: unknown): boolean {
  const { name, matcherResult } = Object(error)
  return name === 'AssertionError' || matcherResult !== undefined
}
