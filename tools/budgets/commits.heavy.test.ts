import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t, { type Test } from 'tap'
import { checkCommits } from './commits.ts'
import { formatSheet, pathOf } from './sheet.ts'

const needsGit = { skip: spawnSync('git', ['--version']).status !== 0 && 'git is not installed' }
const SETTINGS = ['user.name=Ada', 'user.email=ada@example.org', 'commit.gpgsign=false']

/** A repository whose first commit has a budget of 100. */
function createRepository(t: Test) {
  const root = t.testdir()
  const git = (...args: string[]) =>
    execFileSync('git', [...SETTINGS.flatMap((setting) => ['-c', setting]), ...args], {
      cwd: root,
      encoding: 'utf8',
      stdio: 'pipe',
    })
  const path = join(root, pathOf('cost'))
  const commit = (budget: number, message: string) => {
    writeFileSync(path, formatSheet({ margins: {}, figures: { 'whisper calls': { budget } } }))
    git('add', '.')
    git('commit', '--allow-empty', '--message', message)
  }
  mkdirSync(dirname(path), { recursive: true })
  git('init')
  commit(100, 'begin')
  return { root, git, commit }
}

t.test('only a commit that raises a budget needs a reason', needsGit, async (t) => {
  const { root, commit } = createRepository(t)
  commit(90, 'lower')
  commit(95, 'raise\n\nBudget: whispers check their sender')
  t.same(checkCommits(root), { complaints: [], gap: undefined })
  commit(99, 'raise silently\n\nBudget:')
  commit(98, 'lower again\n\nBudget: a reason for something else')
  const { complaints } = checkCommits(root)
  t.equal(complaints.length, 1)
  t.match(complaints[0], /raise silently\n.*whisper calls rose from 95 to 99/)
})

t.test('a later commit can give the reason, with the hash', needsGit, async (t) => {
  const { root, git, commit } = createRepository(t)
  commit(110, 'raise silently')
  commit(110, `explain\n\nBudget: ${git('rev-parse', 'HEAD').slice(0, 8)} checks the sender`)
  t.same(checkCommits(root).complaints, [])
})

t.test('a merge needs no reason for what its branch has explained', needsGit, async (t) => {
  const { root, git, commit } = createRepository(t)
  git('checkout', '-b', 'side')
  commit(110, 'raise\n\nBudget: whispers check their sender')
  git('checkout', '-')
  git('merge', '--no-ff', '--message', 'merge', 'side')
  t.same(checkCommits(root).complaints, [])
})

t.test('without the whole history, the check passes and says so', needsGit, async (t) => {
  const { root, git, commit } = createRepository(t)
  commit(110, 'raise silently')
  git('clone', '--depth=1', pathToFileURL(root).href, 'shallow')
  const [shallow, copy] = ['shallow', 'tools'].map((folder) => checkCommits(join(root, folder)))
  t.same([shallow?.complaints, copy?.complaints], [[], []])
  t.match([shallow?.gap, copy?.gap], [/shallow/, /no history/])
})
