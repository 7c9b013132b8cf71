/** The commands of first-project.md, from an empty folder on. */

import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { Command } from '../support/command.ts'
import { createProject, ROOT, succeed, TIMEOUT_MS, temporaryFolder } from './project.ts'

const LYRE = 'node_modules/lyre/dist/src/cli/main.js'

t.setTimeout(TIMEOUT_MS)
// The new project has no Lyre yet, as after a global installation.
const elsewhere = await createProject(t, 'commonjs', {})
const project = temporaryFolder(t)
await succeed(elsewhere, 'npm', ['exec', '--no', 'lyre', 'init', project])

t.test('the project of lyre init passes its scenario', async (t) => {
  const args = ['run', 'sim', '--', '--seeds', '1..4', '--strict']
  t.match(await succeed(project, 'npm', args), '4 passed')
})

t.test('under lyre dev, its heater obeys the commands of the page', async (t) => {
  const page = readFileSync(join(ROOT, 'docs/guide/first-project.md'), 'utf8')
  const [values, raiseTarget, disable] = page.match(/(?<=^npx lyre ).* --dev/gm)
  const lyre = (line: string) => succeed(project, process.execPath, [LYRE, ...line.split(' ')])
  const dev = new Command(spawn(process.execPath, [LYRE, 'dev', '--listen', '0'], { cwd: project }))
  t.teardown(async () => {
    dev.process.kill()
    await dev.exited
  })

  await dev.next('| resting')
  await lyre(raiseTarget)
  await dev.next('| heating')
  t.match(await lyre(values), /pi-1\/sensor +temperature/)
  await lyre(disable)
  t.match(await lyre(values), /pi-2\/heater +heating +false/)

  await lyre(disable.replace('false', 'true'))
  await dev.next('| heating')
  dev.process.kill()
  await dev.next('| resting')
})

t.test('the simulator understands what the newest esbuild prints', async (t) => {
  await succeed(project, 'npm', ['install', '--save-dev', 'esbuild@latest'])
  t.match(await succeed(project, 'npm', ['run', 'sim', '--', '--seeds', '1..2']), '2 passed')
})
