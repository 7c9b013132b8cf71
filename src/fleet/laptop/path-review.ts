// Settles which paths belong to a machine, and warns before an installation changes its secrets.

import { existsSync } from 'node:fs'
import { reviewFolder } from '../../libraries/updates/deploy/version-review.ts'
import type { Changes } from '../../project/installed-settings.ts'
import { typedWord } from '../common/typed-commands.ts'
import { localStore } from '../common/versions.ts'
import type { Findings } from '../plan/findings.ts'
import type { Order } from '../plan/wanted.ts'

interface Context {
  readonly folder: string
  readonly flags: Pick<Order, 'settingsOnly'> & Pick<Changes, 'exclude'>
  readonly signal: AbortSignal
  warn(line: string): void
}

/**
 * @returns the patterns for the machine to remember, which also hold for other computers.
 * @throws Error if a forgotten pattern would ship files over those of the machine.
 */
export async function reviewPaths(
  { folder, flags, signal, warn }: Context,
  { settings, keptFiles }: Pick<Findings, 'settings' | 'keptFiles'>,
): Promise<readonly string[]> {
  const saved = settings.exclude ?? []
  const exclude = flags.exclude ?? saved
  // With --settings-only, the folder may be missing.
  if (!existsSync(folder)) {
    if (flags.exclude === undefined) return saved
    throw new Error(`--exclude needs the folder ${folder}: build it, or run this in the project`)
  }
  const isReset = exclude.includes('')
  const formerExclude = flags.exclude && !isReset ? saved : undefined
  const review = await reviewFolder(localStore(), folder, {
    exclude,
    formerExclude,
    keptFiles,
    signal,
  })

  // A saved pattern may well match nothing, because a clone lacks the machine's own files.
  if (flags.exclude !== undefined) for (const warning of review.patternWarnings) warn(warning)
  const dropped = saved.filter((one) => !exclude.includes(one) && !review.exclude.includes(one))
  if (dropped.length > 0 && review.exposed.length > 0) {
    const lines = [
      `nothing is installed, because --exclude replaces all earlier patterns, so ${review.exposed[0]} of this computer would be shipped, and may replace the machine's`,
      `To keep the earlier patterns, use: ${flagsFor([...saved, ...exclude])}`,
      `To drop ${dropped.join(', ')}, use: --exclude= ${flagsFor(exclude)}`,
    ]
    throw new Error(lines.join('\n'))
  }
  if (dropped.length > 0) {
    warn(
      `it no longer excludes ${dropped.join(', ')}, because --exclude replaces all earlier patterns`,
    )
  }
  if (!flags.settingsOnly) for (const warning of review.warnings) warn(warning)
  return review.exclude
}

/**
 * Like reviewPaths(), for the patterns of the project file.
 * @throws Error if the file lacks a pattern of --exclude that keeps files of this computer away.
 */
export async function reviewProjectPaths(
  { folder, signal, warn }: Omit<Context, 'flags'>,
  { settings, keptFiles }: Pick<Findings, 'settings' | 'keptFiles'>,
  exclude: readonly string[],
): Promise<readonly string[]> {
  const formerExclude = settings.exclude ?? []
  const review = await reviewFolder(localStore(), folder, {
    exclude,
    formerExclude,
    keptFiles,
    signal,
  })
  const isCovered = (pattern: string): boolean =>
    review.exclude.includes(pattern) || (pattern.startsWith('.env') && exclude.includes('.env*'))
  const dropped = formerExclude.filter((pattern) => !isCovered(pattern)).join(', ')
  const isFromFlags = settings.publicVariables === undefined
  if (dropped && isFromFlags && review.exposed.length > 0) {
    throw new Error(
      `nothing is installed, because ${review.exposed[0]} of this computer may replace the machine's own: add ${dropped} to "exclude". After this installation, you can remove patterns there`,
    )
  }

  if (dropped) warn(`it no longer excludes ${dropped}: to keep that, add it to "exclude"`)
  for (const warning of review.warnings) warn(warning)
  return review.exclude
}

function flagsFor(patterns: readonly string[]): string {
  return [...new Set(patterns)].map((one) => `--exclude ${typedWord(one)}`).join(' ')
}
