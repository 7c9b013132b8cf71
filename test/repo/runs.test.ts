/** `.ci/run` and `.ci/run release` leave nothing out. The tests read the commands of a dry run. */

import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { filesOfSuite, testsIn } from '../support/suites.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const ON_LINUX = { skip: process.platform !== 'linux' && '.ci/run needs Linux' }
/** These run on the versions of Node.js that they name themselves. */
const WITH_OWN_VERSIONS = /^test\/(package|systemd)\//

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

t.test('the release run has each file of tests on each supported Node.js', ON_LINUX, async (t) => {
  const quick = linesOf(process.execPath, 'node_modules/tap/dist/esm/run.mjs', 'list')
  const plan = [...planOf('release')]
  const all = [...testsIn('test'), ...testsIn('tools')]
  const missing = (suffix) => {
    const commands = plan.flatMap(([stage, commands]) => (stage.endsWith(suffix) ? commands : []))
    const run = filesOf(commands, quick)
    return all.filter((file) => !run.has(file))
  }
  t.ok(all.length > 400, 'there are files to find')
  t.same(missing(''), [])
  for (const version of [20, 22, 24, 26]) {
    const left = missing(`@${version}`).filter((file) => !WITH_OWN_VERSIONS.test(file))
    t.same(left, [], `on Node.js ${version}`)
  }
})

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
    const chosen = linesOf('bash', '.ci/run', '--list', 'release', 'mqtt', 'check', 'slow@22')
    t.same(chosen, ['mqtt@20', 'mqtt@22', 'mqtt@24', 'mqtt@26', 'check', 'slow@22'])
  },
)
