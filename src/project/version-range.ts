// Tells whether a version of a package is in a range of package.json.

import satisfies from 'semver/functions/satisfies.js'
import valid from 'semver/functions/valid.js'
import validRange from 'semver/ranges/valid.js'

/**
 * Unlike npm, this accepts each prerelease between the bounds, because its user has chosen it.
 * @returns false also if the range names no versions, like a tag, a path or a repository.
 */
export function isOutsideRange(version: string, range: string): boolean {
  const versions = range.replace(/^npm:.+@/, '')
  if (valid(version) === null || validRange(versions) === null) return false
  return !satisfies(version, versions, { includePrerelease: true })
}
