import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { listProcesses } from '../../../../cli/shared/processes/process-table.ts'
import { MAIN, run, startCommand } from '../../../support/command.ts'
import { eventually } from '../../../support/heard.ts'
import { NEEDS_SIGNALS } from '../../../support/platform.ts'
import { createProject } from './project-folder.ts'

const SETTINGS = {
  build: 'node build.js',
  app: 'dist',
  include: ['page.html'],
  data: ['uploads'],
  programs: {
    sensor: { run: 'sensor.js', may: { set: ['moisture'] } },
    wall: { lyre: 'web --app page.html' },
  },
  machines: { north: { programs: ['sensor', 'wall'] } },
  roles: { everyone: {} },
}
const FILES = {
  'page.html': 'my page',
  'build.js': "require('fs').cpSync('src', 'dist', { recursive: true })",
  'src/sensor.js': `require(${JSON.stringify(join(MAIN, '../../index.js'))}).startLyre().then((lyre) => {
    require('fs').writeFileSync('uploads/picture', '')
    console.log('runs as', process.pid)
    lyre.set('moisture', 41)
  })`,
}

t.test(
  'lyre dev follows the project, and keeps only its link after a kill',
  NEEDS_SIGNALS,
  async (t) => {
    const { project, write } = createProject(t, SETTINGS, FILES)
    const flags = ['--project', project.file]
    const dev = startCommand(t, ['dev', ...flags])
    const link = await dev.next('your page is at')
    await dev.next('north/sensor | runs as')
    t.match(await run(t, 'dev', '--fresh', ...flags), { code: 2, errors: /already runs/ })
    t.notMatch((await run(t, 'status', '--dev', ...flags)).text, 'is missing')

    write('build.js', 'process.exit(1)')
    await dev.next('the programs keep running')
    t.match((await run(t, 'values', '--dev', ...flags)).text, /north\/sensor.*41/)

    const text = readFileSync(project.file, 'utf8')
    write('lyre.jsonc', text.replace('moisture', 'light').replace('north', 'south'))
    write('build.js', FILES['build.js'])
    const pid = Number((await dev.next('south/sensor | runs as')).split(' ').at(-1))
    await dev.lines.until('the refusal', () =>
      dev.lines.items.join().includes('Add "set": ["moisture"]'),
    )

    t.notMatch((await run(t, 'status', '--dev', ...flags)).text, 'north')

    dev.process.kill('SIGKILL')
    await eventually(
      'the program has ended',
      () => !listProcesses()?.some((row) => row.pid === pid),
    )

    const again = startCommand(t, ['dev', ...flags])
    t.equal(await again.next('your page is at'), link)
    await again.next('runs as')
    again.process.kill('SIGINT')
    t.equal(await again.exited, 130)
  },
)
