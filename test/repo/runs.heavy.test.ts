/** `.ci/run` and `.ci/run release` leave nothing out. The tests read the commands of a dry run. */

import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { newFolder } from '../support/folders.ts'
import { filesOfSuite, testsIn } from '../support/suites.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const ON_LINUX = { skip: process.platform !== 'linux' && '.ci/run needs Linux' }
const { scripts: SCRIPTS } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'))
const QUOTED_PAGE = /docs\/(guide|reference)\/[\w-]+\.md(?=')/g
const PROTOCOL = SCRIPTS['test:protocol'].match(/\S+\.test\.ts\b/g)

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

/** @param scripts the files that the scripts of package.json run. */
function filesOf(commands, scripts) {
  const named = commands.flatMap((command) => {
    const script = Object.keys(scripts).find((name) => command.includes(name))
    return scripts[script] ?? command.match(/\S+\.test\.ts\b/g) ?? []
  })
  return new Set(named.flatMap((file) => [file, ...filesOfSuite(file)]))
}

/** The files of tests that each stage of the release run runs. */
function readReleaseRun() {
  const quick = linesOf(process.execPath, 'node_modules/tap/dist/esm/run.mjs', 'list')
  const scripts = { ' npm test': quick, ' npm run test:protocol': PROTOCOL }
  const plan = [...planOf('release')]
  const files = new Map(plan.map(([stage, commands]) => [stage, filesOf(commands, scripts)]))
  return { quick, files }
}

/** Runs a script in which the functions of .ci/ are known. */
function script(text, { cwd = ROOT, variables = {} } = {}) {
  const head = `cd '${ROOT}'; source .ci/runs.sh; source .ci/changes.sh; cd '${cwd}'`
  const env = { ...process.env, ...variables }
  return spawnSync('bash', ['-c', `${head}\n${text}`], { env, encoding: 'utf8' })
}

function stagesAffectedBy(...paths) {
  return script(`stages_affected_by ${paths.join(' ')}`)
    .stdout.trim()
    .split('\n')
}

t.test('the release run', ON_LINUX, async (t) => {
  const { quick, files } = readReleaseRun()
  const all = [...testsIn('test'), ...testsIn('tools')]

  t.test('has each file of tests, on the versions that matter', async (t) => {
    const missing = (wanted, isChosen) => {
      const chosen = [...files].filter(([stage]) => isChosen(stage))
      return wanted.filter((file) => !chosen.some(([, run]) => run.has(file)))
    }
    // The stage `protocol` chooses the newest Node.js itself.
    const on = (version) => (stage) =>
      stage.endsWith(`@${version}`) || (stage === 'protocol' && version === 26)

    t.ok(all.length > 400, 'there are files to find')
    t.same(missing(all, Boolean), [])

    const heavy = all.filter((file) => file.endsWith('.heavy.test.ts'))
    const real = ['test/end-to-end', 'test/src/host'].flatMap(testsIn)
    const onEach = [...quick, ...real.filter((file) => !heavy.includes(file))]
    for (const version of [20, 22, 24, 26]) {
      t.same(missing(onEach, on(version)), [], `quick tests and real I/O on Node.js ${version}`)
    }

    const folders = ['test/cli', 'test/sim', 'test/interop', 'test/network', 'test/repo']
    const onBothEnds = [...heavy, ...folders.flatMap(testsIn)]
    for (const version of [20, 26]) {
      t.same(missing(onBothEnds, on(version)), [], `the command and peers on Node.js ${version}`)
    }
  })

  t.test('has no stage that a change of its tests, or of their pages, would miss', async (t) => {
    const pagesOf = (file) => readFileSync(`${ROOT}/${file}`, 'utf8').match(QUOTED_PAGE) ?? []
    const needs = new Map()
    for (const [stage, run] of files) {
      for (const path of [...run].flatMap((file) => [file, ...pagesOf(file)]))
        needs.set(path, new Set(needs.get(path)).add(stage.replace(/@.*/, '')))
    }

    const list = `${newFolder(t)}/needs`
    const lines = [...needs].map(([path, stages]) => `${path} ${[...stages].join(' ')}\n`)
    writeFileSync(list, lines.join(''))
    const { stdout } = script(`while read -r path stages; do
        patterns=(); add_patterns_of "$path"
        for stage in $stages; do matches_any $stage "\${patterns[@]}" || echo "$path $stage"; done
      done <'${list}'
      echo checked`)
    t.equal(stdout, 'checked\n')
  })
})

t.test('a path selects the stages of its rows, and all if it has none', ON_LINUX, async (t) => {
  const release = linesOf('bash', '.ci/run', '--list', 'release')
  const tests = ['check', 'test@20', 'test@22', 'test@24', 'test@26']
  t.same(stagesAffectedBy('tools/bench/loss.ts'), [...tests, 'bench'])
  t.same(stagesAffectedBy('tools/bench/loss.ts', 'new-folder/a.ts').sort(), release.sort())
})

t.test('the changes since a commit include moves and unsaved work', ON_LINUX, async (t) => {
  const { stdout, stderr } = script(
    `git init --quiet; mkdir -p tools/{bench,fuzz,site} test/mqtt; echo a >tools/bench/a
    git add .; git -c user.name=a -c user.email=a@example.org commit --quiet --message a
    choose_stages changed HEAD; echo "\${#stages[@]}"
    git mv tools/bench/a tools/site/a; touch 'test/mqtt/b c'
    choose_stages changed HEAD; echo "\${stages[@]}"
    choose_stages changed nowhere || echo refused`,
    { cwd: newFolder(t) },
  )
  t.equal(stdout, '0\ncheck test@20 test@22 test@24 test@26 mqtt@26 bench\nrefused\n')
  t.match(stderr, /needs one commit of this clone/)
})

t.test('a stage that skips fails the run, unless the caller has named it', ON_LINUX, async (t) => {
  const run = (LYRE_MAY_SKIP) =>
    script(
      `temporary='${newFolder(t)}'; source .ci/steps.sh
      stage=systemd-install; skipped 'all tests'; stage=network@20; skipped 'all tests'; summary`,
      { variables: { LYRE_MAY_SKIP } },
    )
  t.match(run(''), { status: 1, stdout: /LYRE_MAY_SKIP=network\n0 passed, 2 failed\n$/ })
  t.match(run('systemd*'), { status: 1, stdout: /0 passed, 1 failed\n$/ })
  t.match(run('systemd* network'), { status: 0, stdout: /skipped in network@20.*0 failed\n$/s })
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
    const chosen = linesOf('bash', '.ci/run', '--list', 'release', 'docs', 'check', 'slow@22')
    t.same(chosen, ['docs@20', 'docs@26', 'check', 'slow@22'])
  },
)

t.test('the workflow gives each stage the time that its steps may take', async (t) => {
  const read = (path) => readFileSync(`${ROOT}/${path}`, 'utf8')
  const [, minutes] = /^ {2}stage:$.*?timeout-minutes: (\d+)/ms.exec(
    read('.github/workflows/ci.yml'),
  )
  const secondsOf = (path) => {
    const script = read(path)
    const limits = script.matchAll(/\b(?:plain|step|no-skips|may-skip) (\d+) /g)
    const sourced = [...script.matchAll(/^source (\S+)/gm)].map(([, file]) => secondsOf(file))
    return [...limits]
      .map(([, seconds]) => Number(seconds))
      .concat(sourced)
      .reduce((a, b) => a + b, 0)
  }

  const sums = readdirSync(`${ROOT}/.ci/stages`).map((name) => secondsOf(`.ci/stages/${name}`))
  t.ok(Math.max(...sums) > 34 * 60, 'the steps of systemd are counted')
  t.ok(Math.max(...sums) < minutes * 60, `${Math.max(...sums)} s`)
})
