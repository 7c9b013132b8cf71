// Asks git where a version comes from, and whether this checkout has the code that runs.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import type { Installation, VersionFacts } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import { describeRunningCode, runningCodeOf } from '../plan/running-code.ts'
import { needsOf } from '../plan/settings-facts.ts'
import type { Order } from '../plan/wanted.ts'
import type { Operator } from './operator.ts'

/** What each version of a project says of its origin and its settings. */
export function projectFactsOf(project: Project, sender: string): VersionFacts {
  const commit = git(project, 'rev-parse', '--verify', 'HEAD')
  const checkout = commit && {
    commit,
    hasChanges: git(project, 'status', '--porcelain', '.') !== '',
  }
  return {
    origin: { sender, ...checkout },
    needs: Object.fromEntries(project.machines.map((one) => [one.name, needsOf(project, one)])),
  }
}

/**
 * Warns if this would undo a commit that runs, or if git will not tell. A user at a terminal has to
 * agree to the former.
 * @throws UsageError
 */
export async function confirmCheckout(
  operator: Pick<Operator, 'warn' | 'ask'>,
  project: Project,
  installations: readonly Installation[],
  { yes, dryRun }: Pick<Order, 'yes' | 'dryRun'>,
  sender: string | undefined,
): Promise<void> {
  const refusal = describeRefusalOfGit(project)
  if (refusal !== undefined)
    operator.warn(sanitize(`this version records no commit, and may undo one, because ${refusal}`))
  if (git(project, 'rev-parse', '--is-shallow-repository') !== 'false') return
  const running = runningCodeOf(installations)
  const lacking = running.filter(
    ({ commit }) =>
      commit && git(project, 'merge-base', '--is-ancestor', commit, 'HEAD') === undefined,
  )
  for (const code of lacking)
    operator.warn(
      sanitize(
        `${describeRunningCode(code)}. This checkout lacks that commit, so this may undo its changes`,
      ),
    )
  for (const code of running.filter(
    (one) => one.hasChanges && one.sender !== sender && !lacking.includes(one),
  ))
    operator.warn(sanitize(`${describeRunningCode(code)}. This checkout may lack those changes`))
  if (lacking.length === 0 || yes || dryRun) return

  if ((await operator.ask('Do you want to replace it?', false)) === false)
    throw new UsageError('nothing has changed: pull that commit, and run this again')
}

/** @returns undefined if git tells the commit, or if there is no checkout or no commit yet. */
function describeRefusalOfGit({ root }: Project): string | undefined {
  if (!isInCheckout(root)) return undefined
  const words = ['rev-parse', '--verify', '--quiet', 'HEAD']
  const { status, error, stderr } = spawnSync('git', words, { cwd: root, encoding: 'utf8' })
  if (error !== undefined) return 'git cannot be started: install it, or add it to PATH'

  // The words of git name the remedy, such as safe.directory for the checkout of another user.
  const reason = stderr.trim().replace(/\s+/g, ' ')
  return status === 0 || reason === '' ? undefined : `git says: ${reason}`
}

function isInCheckout(folder: string): boolean {
  if (existsSync(join(folder, '.git'))) return true
  return dirname(folder) !== folder && isInCheckout(dirname(folder))
}

/** @returns undefined if git fails, or is not installed. */
function git({ root }: Project, ...words: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync('git', words, { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}
