/** What lyre install remembers and says about the paths of a project. */

import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { keptFilesOf } from '../../../src/fleet/installer/kept-files.ts'
import { writePieces } from '../../../src/fleet/installer/received-files.ts'
import { reviewPaths, reviewProjectPaths } from '../../../src/fleet/laptop/path-review.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { installVersion } from '../../../src/libraries/files/index.ts'
import { APPS } from '../../../src/project/machine-paths.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_LINKS, NEEDS_MODES } from '../../support/platform.ts'

t.test('new patterns replace the saved ones, and only they have to match', async (t) => {
  const folder = join(t.testdir({ app: { '.env': '' } }), 'app')
  const review = async (saved: string[], exclude?: string[]) => {
    const warnings: string[] = []
    const warn = (text: string) => void warnings.push(text)
    const context = { folder, flags: { exclude }, warn }
    const patterns = await reviewPaths(context, { settings: { exclude: saved }, keptFiles: [] })
    return { patterns, warnings }
  }
  t.same(await review(['app/.env', 'absent']), { patterns: ['/.env', 'absent'], warnings: [] })
  t.match(
    (await review([], ['.evn'])).warnings,
    wholeList([/".evn" matches nothing/, /ships app\/.env/]),
  )
  await t.rejects(
    review(['app/.env'], ['*.log']),
    /use: --exclude app\/.env --exclude '\*.log'\n.*use: --exclude= --exclude '\*.log'/,
  )
  t.same((await review(['.env'], ['', '.git'])).patterns, ['.git'], 'a reset drops any pattern')
  t.same((await review(['.env', 'absent'], ['.env*'])).patterns, ['.env*'], 'this ships no more')
  const undone = await review(['.env'], [''])
  t.same(undone.patterns, [])
  t.match(undone.warnings, wholeList([/no longer excludes .env/, /ships app\/.env/]))
})

t.test('a machine names each .env that is as its version brought it', NEEDS_LINKS, async (t) => {
  const root = t.testdir({ app: { '.env': '', '.env.example': '', web: { '.env.local': '' } } })
  const machine = new Machine({ root } as never)
  t.same(keptFilesOf(machine, 'app'), [])
  await installVersion(join(root, 'app'), { to: machine.at(APPS), group: 'G' })
  for (const name of ['.env', '.env.own'])
    fs.writeFileSync(machine.at(`${APPS}/app/${name}`), 'A=1')
  t.same(keptFilesOf(machine, 'app'), ['.env.example', 'web/.env.local'])
})

t.test('a machine names the git-ignored files of its version', NEEDS_LINKS, async (t) => {
  const root = t.testdir({ app: { '.lyre-facts.json': '{"ignored":["a"]}', a: '', b: '' } })
  const machine = new Machine({ root } as never)
  await installVersion(join(root, 'app'), { to: machine.at(APPS), group: 'G' })
  t.same(keptFilesOf(machine, 'app'), ['a'])
})

t.test('other users cannot enter the staging folder', NEEDS_MODES, async (t) => {
  const staging = join(t.testdir(), 'incoming')
  writePieces(join(staging, 'app'), [])
  t.equal(fs.statSync(staging).mode & 0o777, 0o700)
})

t.test('the project file drops no pattern of --exclude in silence', async (t) => {
  const folder = join(t.testdir({ app: { 'site.json': '' } }), 'app')
  const warnings: string[] = []
  const context = { folder, warn: (text) => void warnings.push(text) }
  const review = (exclude: string[]) =>
    reviewProjectPaths(context, { settings: { exclude }, keptFiles: [] }, ['.env*'])
  await t.rejects(review(['site.json']), /add site.json to "exclude"/)
  await review(['.env', 'absent'])
  t.match(warnings, wholeList([/no longer excludes absent:/]))
})
