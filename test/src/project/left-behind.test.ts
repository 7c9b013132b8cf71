/** The user learns what the machines will lack, before they are changed. */

import t from 'tap'
import {
  checkCommandsTravel,
  checkSourcesExist,
  leftBehindWarnings,
} from '../../../src/project/left-behind.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'
import { wholeList } from '../../support/list-patterns.ts'

t.test('a command whose file stays behind is refused', async (t) => {
  const files = { '.venv/bin/python': '', 'a.py': '', 'own/b.py': '', 'own/b.ini': '' }
  const check = (command: string) => () => {
    const programs = { sensor: { lyre: `pipe -- ${command}` } }
    checkCommandsTravel(createProject(t, { programs, exclude: ['./own'] }, files).project)
  }
  t.throws(check('.venv/bin/python a.py'), /lyre.jsonc:1:.*write python3/)
  for (const command of ['python3 own/b.py', './absent', '../outside'])
    t.throws(check(command), /does not travel/)
  for (const command of ['./a.py own/b.ini', '/opt/venv/bin/python a.py', 'python3 a.py'])
    t.doesNotThrow(check(command))
})

t.test('local data and unused variables are named, without values', async (t) => {
  const programs = { sensor: { run: 'a.js', secrets: ['TOKEN'], env: { BED: '1' } } }
  const { project } = createProject(
    t,
    { programs, data: ['db', 'seed', 'absent'], exclude: ['!seed/'] },
    { '.env': 'TOKEN=a\nBED=b\nRATE=c\nendOfKey==', 'db/a': '', 'seed/a': '' },
  )
  t.match(leftBehindWarnings(project), wholeList([/^db stays/, /^no program gets RATE from .env/]))
})

t.test('what tsc leaves behind is refused, and what it does not copy is named', async (t) => {
  const files = {
    'package.json': '{ "scripts": { "build": "tsc" } }',
    'tsconfig.json': '{ "compilerOptions": { "outDir": "dist" } }',
    'src/new.ts': '',
    'public/index.html': '',
  }
  const running = (run) =>
    createProject(t, { app: 'dist', build: 'npm run build', programs: { sensor: { run } } }, files)
      .project
  t.doesNotThrow(() => checkSourcesExist(running('new.js')))
  t.throws(() => checkSourcesExist(running('old/new.js')), /new.js is left from an earlier build/)
  t.match(leftBehindWarnings(running('new.js')), wholeList([/^public\/ stays/]))
})

t.test('a secret that cannot be decoded is named, even if no machine needs a value', async (t) => {
  const programs = { sensor: { run: 'a.js', secrets: ['TOKEN'] } }
  const { project } = createProject(t, { programs }, { '.env': Buffer.from('TOKEN=ü', 'latin1') })
  t.match(leftBehindWarnings(project), wholeList([/the value of TOKEN is not UTF-8/]))
})
