/** A command that finds no peer names --dev. */

import t from 'tap'
import { lyre } from '../../support/command.ts'
import { startNodes } from '../../support/simulation.ts'
import { createProject } from '../subcommands/dev/project-folder.ts'

t.test('only a command that is alone while lyre dev runs names --dev', async (t) => {
  const { simulation } = await startNodes(t)
  const { project, write } = createProject(t, {})
  const errorsOf = async (command: string) =>
    (await lyre([command, '--open', '--project', project.file], { simulation })).errors
  t.notMatch(await errorsOf('peers'), '--dev')

  write('.lyre/dev-lyre/lyre.lock', `${process.pid} `)
  for (const command of ['peers', 'values', 'status']) t.match(await errorsOf(command), 'add --dev')

  await simulation.createLyre({ name: 'pi' }).start()
  t.notMatch(await errorsOf('peers'), '--dev')
})
