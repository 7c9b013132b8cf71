/** `.ci/run` and `.ci/run release` leave nothing out. The tests read the commands of a dry run. */

import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { filesOfSuite, testsIn } from '../support/suites.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const ON_LINUX = { skip: process.platform !== 'linux' && '.ci/run needs Linux' }

function linesOf(command, ...args) {
  return execFileSync(command, args, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n')
}

/** The commands of each stage of a run. */
function planOf(...args) {
  const plan = new Map()
  let commands = []
  for (const line of linesOf('bash', '.ci/run', '--dry-run', ...args)) {
    if (line.startsWith('==== ')) {
      commands = []
      plan.set(line.slice(5), commands)
    } else commands.push(line)
  }
  return plan
}

function filesOf(commands, quick) {
  const named = commands.flatMap((command) =>
    command.includes(' npm test') ? quick : (command.match(/\S+\.test\.ts\b/g) ?? []),
  )
  return new Set(named.flatMap((file) => [file, ...filesOfSuite(file)]))
}

t.test(
  'the release run has each file of tests, on the versions that matter',
  ON_LINUX,
  async (t) => {
    const quick = linesOf(process.execPath, 'node_modules/tap/dist/esm/run.mjs', 'list')
    const plan = [...planOf('release')]
    const missing = (files, suffix) => {
      const commands = plan.flatMap(([stage, commands]) => (stage.endsWith(suffix) ? commands : []))
      const run = filesOf(commands, quick)
      return files.filter((file) => !run.has(file))
    }

    const all = [...testsIn('test'), ...testsIn('tools')]
    t.ok(all.length > 400, 'there are files to find')
    t.same(missing(all, ''), [])

    const heavy = all.filter((file) => file.endsWith('.heavy.test.ts'))
    const real = ['test/end-to-end', 'test/network', 'test/src/host'].flatMap(testsIn)
    const onEach = [...quick, ...real.filter((file) => !heavy.includes(file))]
    for (const version of [20, 22, 24, 26]) {
      t.same(missing(onEach, `@${version}`), [], `quick tests and real I/O on Node.js ${version}`)
    }

    const onBothEnds = [...heavy, ...['test/cli', 'test/sim', 'test/interop'].flatMap(testsIn)]
    for (const version of [20, 26]) {
      t.same(missing(onBothEnds, `@${version}`), [], `the command and peers on Node.js ${version}`)
    }
  },
)

t.test('the release run has each stage, and all that a change gets', ON_LINUX, async (t) => {
  const release = linesOf('bash', '.ci/run', '--list', 'release')
  const files = new Set(release.map((stage) => `${stage.replace(/@.*/, '')}.sh`))
  t.same([...files].sort(), readdirSync(`${ROOT}/.ci/stages`).sort())
  const change = linesOf('bash', '.ci/run', '--list')
  t.same(
    change.filter((stage) => !release.includes(stage)),
    [],
  )
})

t.test(
  'a stage of the release run is chosen on all its versions, or on one',
  ON_LINUX,
  async (t) => {
    const chosen = linesOf('bash', '.ci/run', '--list', 'release', 'docs', 'check', 'slow@22')
    t.same(chosen, ['docs@20', 'docs@22', 'docs@24', 'docs@26', 'check', 'slow@22'])
  },
)
