// Tells which paths of an application belong to the machine, and not to its versions.
// Spec: facts.md.

import ignore, { type Ignore } from 'ignore'
import { FACTS_FILE } from '../../../protocol/updates/facts.ts'
import { innerName, isInPackages } from '../../../protocol/updates/project-files.ts'
import { anchored } from '../files/exclude-patterns.ts'

/** A deploy adds these files after it has applied the patterns. */
const ADDED_FILES = [FACTS_FILE, 'package.json']

/** The paths that patterns as in a .gitignore match. All names begin with the top folder. */
export class ExcludedPaths {
  readonly patterns: readonly string[]
  readonly #rules: Ignore

  constructor(patterns: readonly string[] = []) {
    this.patterns = patterns
    this.#rules = ignore({ ignoreCase: false, allowRelativePaths: true }).add(
      patterns.map(anchored),
    )
  }

  get isEmpty(): boolean {
    return this.patterns.length === 0
  }

  /** Whether an entry that was made on the machine belongs to it. */
  has(name: string, isFolder: boolean): boolean {
    if (this.isEmpty || !name.includes('/')) return false
    return this.#rules.ignores(innerName(name) + (isFolder ? '/' : ''))
  }

  /** Like has(), for an entry of a version. A pattern such as `test/` must not break a package. */
  hasShipped(name: string, isFolder: boolean): boolean {
    if (this.isEmpty || isInPackages(name)) return false
    return !ADDED_FILES.includes(innerName(name)) && this.has(name, isFolder)
  }
}
