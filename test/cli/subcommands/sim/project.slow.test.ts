/** `lyre sim` with a project file: its build, its reports and its repro files. */

import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { run } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { writeProject } from '../../../support/program-files.ts'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
const ONE_RUN = ['--seed', '1', '--faults', 'none']
const IDLE = 'setInterval(() => {}, 1_000)'

/**
 * Writes a project that has no build yet.
 * @returns a function that gives the paths in it.
 */
function write(t: Test, files: Record<string, string>): (path: string) => string {
  const settings = {
    name: 'site',
    build: 'node build.cjs',
    app: 'dist',
    programs: { one: { run: 'one.mjs' }, dashboard: { lyre: 'web' } },
    machines: { pi: { programs: ['one', 'dashboard'] } },
  }
  const build = `require(${JSON.stringify(join(ROOT, 'node_modules/esbuild'))}).buildSync({
    entryPoints: ['src/*.ts'], outdir: 'dist', outExtension: { '.js': '.mjs' }, sourcemap: true })`
  const all = { 'lyre.jsonc': JSON.stringify(settings), 'build.cjs': build, ...files }
  const folder = dirname(writeProject(t, all))
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(ROOT, join(folder, 'node_modules/lyre'), 'junction')
  return (path) => join(folder, path)
}

t.test('without a scenario, a failure names its source line, and can be replayed', async (t) => {
  const at = write(t, { 'src/one.ts': "type Unused = 1\n\nthrow new Error('broken')" })
  const failed = await run(t, 'sim', '--project', at('lyre.jsonc'), '--repro', at('.'), ...ONE_RUN)
  t.match(failed, { code: 1, text: /src.one\.ts:3:/, errors: /leaves out dashboard/ })

  rmSync(at('dist'), { recursive: true })
  const replay = () => run(t, 'sim', 'replay', at('repro-1.json'))
  t.match(await replay(), { code: 1, text: /the same as it says/ })

  writeFileSync(at('src/one.ts'), 'not TypeScript')
  t.match(await replay(), { code: 2, errors: /the build has failed/ })
})

t.test('a scenario with project() imports a fresh build', async (t) => {
  const at = write(t, {
    'src/one.ts': IDLE,
    'src/shared.ts': 'export const isGood = true',
    'site.mjs': `import { scenario } from 'lyre/sim'; import { isGood } from './dist/shared.mjs'
      export default scenario(({ project, always }) => { project(); always('good', () => isGood) })`,
  })
  const simulate = () => run(t, 'sim', at('site.mjs'), '--repro', at('.'), ...ONE_RUN)
  t.match(await simulate(), { code: 0, text: /PASSED/ })

  writeFileSync(at('src/shared.ts'), 'export const isGood = false')
  t.match(await simulate(), { code: 1, text: /"good" was false/ })
})

t.test('the text, JSON and JUnit have the work, and what has never worked', async (t) => {
  const at = write(t, { 'src/one.ts': `${IDLE}\nprocess.exit(0)` })
  const sim = (...flags) => run(t, 'sim', '--project', at('lyre.jsonc'), ...ONE_RUN, ...flags)
  t.match(await sim(), {
    code: 0,
    text: /PASSED .* 1 line of your code never worked\n +one +\d+ starts, no work/,
  })

  const { code, lines } = await sim('--fail-on-errors', '--json', '--junit', at('report.xml'))
  t.equal(code, 1)
  t.match(JSON.parse(lines.at(-1)), {
    verdict: 'failed',
    programs: wholeList([{ program: 'one', starts: Number, values: 0 }]),
    neverWorked: wholeList([{ kind: 'exit', site: /one\.ts:2:/, isFailure: true }]),
  })
  t.match(
    readFileSync(at('report.xml'), 'utf8'),
    /<failure message="pi\/one keeps.*<system-out>one +\d+ starts/s,
  )
})

t.test('--bail stops at the lowest seed that fails, however many run at once', async (t) => {
  const at = write(t, { 'src/one.ts': "throw new Error('broken')" })
  const flags = ['--bail', '--jobs', '2', '--shrink', '0', '--repro', at('.')]
  t.match(await run(t, 'sim', '--project', at('lyre.jsonc'), ...flags), {
    code: 1,
    text: /^FAILED +1 of 100 seeds ran: 0 passed, 1 failed\n +--bail has stopped/m,
  })
})
