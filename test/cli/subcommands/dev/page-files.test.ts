import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { fingerprintPrograms } from '../../../../cli/subcommands/dev/page-files.ts'
import { scanSources } from '../../../../cli/subcommands/dev/source-files.ts'
import { createProject } from './project-folder.ts'

/** @returns those of the files whose change restarts the programs. */
function restarting(t: object, settings: object, config: string, names: string[]): string[] {
  const { project, write } = createProject(t, settings, { [config]: '', 'dist/sensor.js': '' })
  const fingerprint = () => fingerprintPrograms(project, scanSources(project))
  return names.filter((name) => {
    const before = fingerprint()
    write(name, 'changed')
    return !isDeepStrictEqual(fingerprint(), before)
  })
}

t.test('with a build, programs restart only if their output or settings change', async (t) => {
  const settings = {
    build: 'make',
    app: 'dist',
    programs: { sensor: { run: 'sensor.js' }, panel: { lyre: 'web --app page' } },
    machines: { pi: { programs: ['sensor', 'panel'] } },
  }
  const ofPage = ['src/App.tsx', 'src/lyre.ts', 'index.html', 'dist/page/assets/a.js']
  const ofPrograms = ['dist/shared.js', '.env.development', 'package.json', 'driver.c']
  t.same(restarting(t, settings, 'vite.config.ts', [...ofPage, ...ofPrograms]), ofPrograms)
})

t.test('without a build, the folder of Vite restarts nothing unless it has programs', async (t) => {
  t.same(restarting(t, {}, 'page/vite.config.js', ['page/a.js', 'shared.js']), ['shared.js'])
  t.same(restarting(t, {}, 'vite.config.js', ['App.vue', 'shared.js']), ['shared.js'])
})
