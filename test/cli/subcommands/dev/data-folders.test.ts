import { readdirSync, symlinkSync } from 'node:fs'
import { join, sep } from 'node:path'
import t from 'tap'
import { createDataFolders } from '../../../../cli/subcommands/dev/data-folders.ts'
import { leftBehindWarnings } from '../../../../src/project/left-behind.ts'
import { createProject } from './project-folder.ts'

t.test('the folders of data and those above its files are created', async (t) => {
  const data = ['uploads', './var/v1.0/', 'db/shop.db', 'notes.txt', 'count']
  const { project } = createProject(t, { data }, { count: '1' })
  createDataFolders(project)

  const paths = readdirSync(project.app, { recursive: true, encoding: 'utf8' })
  const expected = ['count', 'db', 'lyre.jsonc', 'uploads', 'var', `var${sep}v1.0`]
  t.same(paths.sort(), expected)
})

t.test('a link to an absent disk stays, and the other folders are created', async (t) => {
  const { project } = createProject(t, { data: ['photos/', 'uploads/'] })
  symlinkSync(join(project.app, 'usb/photos'), join(project.app, 'photos'), 'junction')
  createDataFolders(project)
  t.same(readdirSync(project.app).sort(), ['lyre.jsonc', 'photos', 'uploads'])
})

t.test('a deploy warns of such a folder only if it has files', async (t) => {
  const { project, write } = createProject(t, { data: ['uploads/'] })
  createDataFolders(project)
  t.same(leftBehindWarnings(project), [])
  write('uploads/2/a.jpg', '')
  t.match(leftBehindWarnings(project).join(), /^uploads\/ stays on this computer/)
})
