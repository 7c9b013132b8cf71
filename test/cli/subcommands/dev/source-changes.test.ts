import { symlinkSync } from 'node:fs'
import { basename, join } from 'node:path'
import t from 'tap'
import { fingerprintPrograms } from '../../../../cli/subcommands/dev/page-files.ts'
import { SourceChanges } from '../../../../cli/subcommands/dev/source-changes.ts'
import { differences, scanSources } from '../../../../cli/subcommands/dev/source-files.ts'
import { createProject } from './project-folder.ts'

function watch(t: object, settings: object = { build: 'tsc', app: 'dist' }) {
  const files = { 'src/a.ts': "import limits from './limits.json'" }
  const { project, write } = createProject(t, settings, files)
  const loops: string[] = []
  const changes = new SourceChanges(scanSources(project), (paths) => loops.push(...paths))
  let version = 0
  const change = (names: string[]) => {
    for (const name of names) write(name, String(version++))
    return scanSources(project)
  }
  const edit = (...names: string[]) =>
    changes.takeEdits(change(names), 0).map((path) => basename(path))
  const build = (...names: string[]) => {
    changes.handleBuilt(change(names), 0)
    return edit()
  }
  return { edit, build, loops }
}

t.test('code, imported JSON and settings are sources, unlike output and data', async (t) => {
  const { edit } = watch(t)
  t.same(edit('dist/a.js', 'state.json', 'a.log', '.lyre/a.js', 'node_modules/a/a.js'), [])
  t.same(edit('venv/pyvenv.cfg', 'venv/a.py'), [])
  for (const name of ['src/limits.json', 'src/b.ts', 'a.py', '.env.development', 'lyre.jsonc'])
    t.same(edit(name), [basename(name)])
})

t.test('an edit during a build causes another build', async (t) => {
  const { build } = watch(t)
  t.same([build('src/a.ts'), build()], [['a.ts'], []])
})

t.test('a source that each build changes causes no loop, and can still be edited', async (t) => {
  const { build, edit, loops } = watch(t)
  t.same(
    [1, 2, 3, 4].map(() => build('src/version.ts').length),
    [1, 1, 0, 0],
  )
  t.equal(loops.length, 1)
  t.same(edit('src/version.ts'), ['version.ts'])
})

t.test('a script that a program writes causes no loop, but quick edits all count', async (t) => {
  const { edit } = watch(t, {})
  t.same(
    [1, 2, 3, 4].map(() => edit('readings.js').length),
    [1, 1, 0, 0],
  )
  t.same(
    [1, 2, 3, 4].map(() => edit('src/a.ts').length),
    [1, 1, 1, 1],
  )
})

t.test('linked packages are sources, also those of a linked package', async (t) => {
  const { project, write } = createProject(
    t,
    { build: 'tsc', app: 'dist' },
    {
      'vite.config.js': '',
      'package.json': '{ "dependencies": { "a": "*", "installed": "*" } }',
      '../a/package.json': '{ "dependencies": { "b": "*" } }',
      '../b/package.json': '{ "dependencies": { "a": "*" } }',
      '../node_modules/installed/package.json': '{}',
    },
  )
  for (const name of ['a', 'b'])
    symlinkSync(
      join(project.root, '..', name),
      join(project.root, '../node_modules', name),
      'junction',
    )
  const before = scanSources(project)
  const fingerprint = fingerprintPrograms(project, before)

  for (const name of ['a/a.js', 'b/b.js', 'node_modules/installed/c.js']) write(`../${name}`, '')
  const after = scanSources(project)
  t.same(
    differences(before, after, 'hash').map((path) => basename(path)),
    ['a.js', 'b.js'],
  )
  t.notSame(fingerprintPrograms(project, after), fingerprint)
})
