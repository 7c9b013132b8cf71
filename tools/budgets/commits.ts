// A budget may get worse only by a commit that says why. This file reads the history for commits
// that do not.

import { spawnSync } from 'node:child_process'
import { findLoosenings } from './comparing.ts'
import { pathOf, SHEET_NAMES, type Sheet } from './sheet.ts'

const REASON = /^Budget: +\S.*$/gm

export interface CommitCheck {
  /** One text for each commit that has loosened a budget without a reason. */
  readonly complaints: readonly string[]
  /** Says which commits could not be checked, if any. */
  readonly gap: string | undefined
}

export function checkCommits(root: string): CommitCheck {
  // A copy without .git may lie inside another repository.
  if (git(root, 'rev-parse', '--show-prefix', 'HEAD')?.startsWith('\n') !== true) {
    return { complaints: [], gap: 'No commit was checked, because git finds no history here.' }
  }
  const paths = SHEET_NAMES.map(pathOf)
  const commits = words(git(root, 'rev-list', '--full-history', 'HEAD', '--', ...paths))
  const complaints = commits.flatMap((commit) => {
    const loosenings = paths.flatMap((path) => findLooseningsOf(root, commit, path))
    if (loosenings.length === 0 || hasReason(root, commit)) return []
    const title = git(root, 'log', '-1', '--format=%h %s', commit)?.trim()
    return [[title, ...loosenings].join('\n  ')]
  })
  const isShallow = git(root, 'rev-parse', '--is-shallow-repository')?.trim() === 'true'
  const gap = 'This clone is shallow, so its first commit and all earlier ones were not checked.'
  return { complaints, gap: isShallow ? gap : undefined }
}

/** A merge answers only for what is looser than in all of its parents. */
function findLooseningsOf(root: string, commit: string, path: string): string[] {
  const after = readSheet(root, commit, path)
  const [first = [], ...others] = words(git(root, 'rev-parse', `${commit}^@`)).map((parent) => {
    const before = readSheet(root, parent, path)
    return before === undefined ? [] : findLoosenings(before, after)
  })
  return others.some((found) => found.length === 0) ? [] : first.map((text) => `${path}: ${text}`)
}

/**
 * A published commit cannot be amended, so a later one may give the reason together with its hash.
 */
function hasReason(root: string, commit: string): boolean {
  const reasons = (...range: string[]) =>
    git(root, 'log', '--format=%B', ...range)?.match(REASON) ?? []
  if (reasons('-1', commit).length > 0) return true
  return reasons(`${commit}..HEAD`).some((line) => line.includes(commit.slice(0, 7)))
}

function readSheet(root: string, commit: string, path: string): Sheet | undefined {
  const text = git(root, 'show', `${commit}:${path}`)
  return text === undefined ? undefined : JSON.parse(text)
}

/** @returns the output, or undefined if git fails or is missing. */
function git(root: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1e9 })
  return status === 0 ? stdout : undefined
}

const words = (text = ''): string[] => text.match(/\S+/g) ?? []
