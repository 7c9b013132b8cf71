/** `lyre fetch` with `--delete`, `--atomic`, `--then` and `--check`, and `lyre deploy`. */

import { existsSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { callCommand, lyre, network, startCommand } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_SIGNALS } from '../../../support/platform.ts'

/** An offer with a name that a shell would run. */
const NAME = '$(touch hacked); app'

/** `fetch` offers the folder `app` as it is now, and fetches it into `to`. */
async function setUp(t) {
  const folder = t.testdir({ app: { main: 'one', old: 'x' } })
  const at = (name: string) => join(folder, name)
  await lyre(['secure', '--key', at('key')])
  const node = ['--group', 'G', '--key', at('key'), ...(await network())]
  const variables = { PATH: process.env.PATH ?? '', LOG: at('log') }
  async function fetch(...flags: string[]) {
    const share = callCommand(t, ['share', at('app'), '--as', NAME, '--json', ...node])
    await share.next('"share"')
    const args = ['fetch', '--to', at('to'), '--wait', '1h', ...flags, ...node]
    const ended = await lyre(args, { variables })
    share.process.kill('SIGINT')
    await share.exited
    return ended
  }
  return { at, node, fetch, read: (name: string) => readFileSync(at(name), 'utf8') }
}

t.test('--then tries each version, and goes back if it fails', NEEDS_SIGNALS, async (t) => {
  const { at, fetch, read } = await setUp(t)
  const main = '"$LYRE_UPDATE_FOLDER/app/main"'
  const command = `echo "$LYRE_UPDATE_STEP $(cat ${main}) $LYRE_UPDATE_NAME" >> "$LOG"; grep -q one ${main}`
  t.match(await fetch('--then', command), { code: 0, text: /is on trial\n.*2 files.* is in / })
  writeFileSync(at('app/main'), 'broken')
  const { code, lines, errors } = await fetch('--then', command, '--json')
  const steps = lines.map((line) => JSON.parse(line)).filter(({ event }) => event === 'update')
  t.same(
    steps.map(({ state }) => state),
    ['fetching', 'trying', 'returning', 'failed'],
  )
  t.match({ code, errors }, { code: 1, errors: /has failed: the command of --then ended with 1/ })
  t.equal(read('log'), `trial one ${NAME}\ntrial broken ${NAME}\nreturn one ${NAME}\n`)
  t.equal(read('to/app/main'), 'one')
})

t.test('--trial ends a command that hangs', NEEDS_SIGNALS, async (t) => {
  const { at, fetch } = await setUp(t)
  const ended = await fetch('--then', 'sleep 1000', '--trial', '50ms')
  t.match(ended, { code: 1, errors: /its trial took longer than 0.05 s/ })
  t.notOk(existsSync(at('to/app')))
})

t.test(
  'a program that the command starts outlives the fetcher, and its output too',
  NEEDS_SIGNALS,
  async (t) => {
    const { at, node } = await setUp(t)
    await callCommand(t, ['share', at('app'), ...node]).next('version')
    const daemon = '(while kill -0 $PPID 2>&-; do sleep 0.1; done; seq 50000; echo alive) &'
    const fetch = startCommand(t, ['fetch', '--to', at('to'), '--then', daemon, ...node])
    t.equal(await fetch.exited, 0)
    t.match(fetch.errors, /\n50000\nalive\n$/)
  },
)

t.test('a command does not get the state folder of the fetcher', NEEDS_SIGNALS, async (t) => {
  const { at, node } = await setUp(t)
  await callCommand(t, ['share', at('app'), ...node]).next('version')
  const free = '[ -z "$LYRE_STATE" ]'
  const flags = ['--to', at('to'), '--then', free, '--check', free, '--probation', '0s']
  const variables = { LYRE_STATE: at('state') }
  t.match(await lyre(['fetch', ...flags, ...node], { variables }), { code: 0 })
})

t.test('the command ends when the fetcher is killed', NEEDS_SIGNALS, async (t) => {
  const { at, node } = await setUp(t)
  callCommand(t, ['share', at('app'), ...node])
  const flags = ['--to', at('to'), '--watch', '--then', 'kill -KILL $PPID; sleep 60; echo alive']
  const fetch = startCommand(t, ['fetch', ...flags, ...node])
  // This waits for all processes that have its standard error.
  t.equal(await fetch.exited, 'SIGKILL')
  t.notMatch(fetch.errors, 'alive')
})

t.test(
  '--delete removes earlier files, and missing entries are named',
  NEEDS_SIGNALS,
  async (t) => {
    const { at, fetch } = await setUp(t)
    await fetch()
    rmSync(at('app/old'))
    symlinkSync('/etc', at('app/outside'))
    writeFileSync(at('app/new'), 'new')
    writeFileSync(at('to/app/new'), 'mine')
    const { code, lines } = await fetch('--delete', '--json')
    const named = lines.map((line) => JSON.parse(line)).filter(({ entries }) => entries)
    t.equal(code, 1)
    t.match(
      named,
      wholeList([
        { event: 'left-out', entries: wholeList([{ name: 'app/outside' }]) },
        { event: 'unwritten', entries: wholeList([{ name: 'app/new' }]) },
      ]),
    )
    rmSync(at('to/app/new'))
    t.match(await fetch('--delete'), { code: 1, errors: /has left out app\/outside: / })
    t.same(readdirSync(at('to/app')), ['main', 'new'])
  },
)

t.test('a command needs a sealed network, also if a variable names it', async (t) => {
  const folder = t.testdir()
  const fetch = ['fetch', '--group', 'G', '--to', join(folder, 'to'), ...(await network())]
  const refused = { code: 2, errors: /--then\) needs a sealed network/ }
  t.match(await lyre([...fetch, '--then', 'true']), refused)
  t.match(await lyre(fetch, { variables: { LYRE_FETCH_THEN: 'true' } }), refused)
  await lyre(['secure', '--key', join(folder, 'key')])
  const variables = { LYRE_KEY_FILE: join(folder, 'key'), LYRE_OPEN: '1' }
  t.match(await lyre([...fetch, '--then', 'true'], { variables }), refused)
  t.match(await lyre([...fetch, '--trial', '1s']), { code: 2, errors: /add --then/ })
  t.match(await lyre([...fetch, '--then', ' ']), { code: 2, errors: /has to be a command/ })
})

t.test(
  'deploy ends with 1 and says why if the check of a machine fails',
  NEEDS_SIGNALS,
  async (t) => {
    const { at, node } = await setUp(t)
    const check = 'seq 1000 1090; echo "no $LYRE_UPDATE_STEP" >/dev/stderr; exit 1'
    startCommand(t, [
      'fetch',
      '--name',
      'pi',
      '--to',
      at('to'),
      '--watch',
      '--check',
      check,
      ...node,
    ])
    const flags = ['--probation', '0s', '--data', 'db/', '--exclude', 'odl']
    const { code, text, errors } = await lyre(['deploy', at('app'), ...flags, ...node])
    t.match(text, /2 files, 4 bytes\ndata that all versions share: app\/db\/\n.*\npi +- +failed/s)
    t.match(
      errors,
      /"odl" matches nothing.*has failed on pi: .*command of --check ended with 1.*1090\n +no check/s,
    )
    t.equal(code, 1)
  },
)

t.test('deploy warns of a program that other machines would not see', async (t) => {
  const local = "startLyre({ interface: '127.0.0.1' })"
  const folder = t.testdir({
    one: { 'main.mjs': local, 'demo.js': local },
    several: { 'sensor.js': local, 'pump.js': 'startLyre()', 'notes.md': local },
  })
  const flags = ['--group', 'G', '--wait', '1ms', ...(await network())]
  const warnedOf = async (app: string) => {
    const { errors } = await lyre(['deploy', join(folder, app), ...flags])
    return errors.match(/\S+(?= has interface: '127.0.0.1')/g)
  }
  t.same(await warnedOf('one'), ['main.mjs'])
  t.same(await warnedOf('several'), ['sensor.js'])
  t.equal(await warnedOf('absent'), null)
})

t.test('deploy and fetch refuse flags that do not fit', async (t) => {
  for (const [args, errors] of [
    [['deploy'], /name the folder to deploy, or add --back/],
    [['deploy', 'a', 'b'], /b is a second/],
    [['deploy', '--back', '--data', 'x'], /leave out --data/],
    [['fetch', '--to', 'x', '--probation', '1s'], /add --check COMMAND/],
    [['fetch', '--to', 'x', '--monitor', 'true'], /add --watch/],
  ]) {
    t.match(await lyre([...args, '--group', 'G', ...(await network())]), { code: 2, errors })
  }
})

t.test('a deploy that no machine follows suggests --as while it waits', async (t) => {
  const { at, node } = await setUp(t)
  callCommand(t, ['fetch', 'shop', '--to', at('to'), '--watch', '--atomic', ...node])
  const deploying = callCommand(t, ['deploy', at('app'), ...node])
  t.match(await deploying.next('another name'), 'add --as NAME')
})
