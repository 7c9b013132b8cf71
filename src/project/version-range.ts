// Tells whether a version of a package is in a range of package.json.

const COMPARATOR =
  /^([<>]=?|[=~^]|)v?((?:\d+|[x*])(?:\.(?:\d+|[x*])){0,2})(?:-([\w.-]+))?(?:\+.*)?$/i

/** An operator and a version. Of `^1.x`, it has only the number 1. */
interface Comparator {
  readonly operator: string
  readonly numbers: readonly number[]
  readonly prerelease: string | undefined
}

/**
 * Unlike npm, this accepts each prerelease between the bounds, because its user has chosen it.
 * @returns false also if the range names no versions, like a tag, a path or a repository.
 */
export function isOutsideRange(version: string, range: string): boolean {
  const own = parseComparator(version)
  if (own?.numbers.length !== 3) return false

  const alternatives = range
    .replace(/^npm:.+@/, '')
    .replace(/(\S+) +- +(\S+)/g, '>=$1 <=$2')
    .replace(/([<>=~^]) +/g, '$1')
    .split('||')
  return alternatives.every((alternative) =>
    alternative
      .split(' ')
      .map(parseComparator)
      .some((bound) => bound !== undefined && !satisfies(own, bound)),
  )
}

function parseComparator(text: string): Comparator | undefined {
  const [, operator = '', digits, prerelease] = COMPARATOR.exec(text) ?? []
  if (digits === undefined) return undefined
  const numbers = digits.replace(/[x*].*/i, '').match(/\d+/g) ?? []
  return { operator, numbers: numbers.map(Number), prerelease }
}

function satisfies(version: Comparator, bound: Comparator): boolean {
  const { operator, numbers } = bound
  const order = compare(version, bound)
  const shares = (count: number): boolean =>
    numbers.slice(0, count).every((number, index) => number === version.numbers[index])

  if (operator === '~') return order >= 0 && shares(2)
  if (operator === '^') return order >= 0 && shares(numbers.findIndex(Boolean) + 1 || 3)
  if (order === 0) return operator === '' || operator.endsWith('=')
  return operator.startsWith(order < 0 ? '<' : '>')
}

/** Compares only the numbers that the bound has. */
function compare(version: Comparator, { numbers, prerelease }: Comparator): number {
  const differences = numbers.map((number, index) => (version.numbers[index] ?? 0) - number)
  const first = differences.find(Boolean)
  if (first !== undefined || numbers.length < 3) return first ?? 0
  if (version.prerelease && prerelease)
    return version.prerelease.localeCompare(prerelease, 'en', { numeric: true })
  return Number(prerelease !== undefined) - Number(version.prerelease !== undefined)
}
