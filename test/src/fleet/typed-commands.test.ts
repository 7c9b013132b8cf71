/** The command that messages tell the user to type. */

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { newFolder } from '../../support/folders.ts'

const MAIN = 'node_modules/lyre/dist/src/cli/main.js'

t.test('messages advise npx only in a project that has Lyre', async (t) => {
  const root = newFolder(t)
  const project = join(root, 'project')
  mkdirSync(join(project, 'node_modules/lyre'), { recursive: true })
  const main = join(project, MAIN)

  t.equal(ownCommand({ main, agent: 'npm/11.0.0', folder: join(project, 'src') }), 'npx lyre')
  t.equal(ownCommand({ main, agent: 'yarn/4.9.0', folder: root }), 'yarn lyre')
  t.equal(ownCommand({ main, agent: '', folder: root }), 'lyre', 'a global installation')
  t.equal(
    ownCommand({ main, agent: 'npm/11.0.0', folder: root }),
    `node ${join('project', MAIN)}`,
    'npx with the packed file',
  )
})
