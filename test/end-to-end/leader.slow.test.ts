/**
 * `lyre leader` and its watchdog as real processes. A busy machine can lose a lease at any time, so
 * each test also holds if its command runs again. A subcommand has `exited` only when all processes
 * that share its output have ended.
 */

import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { ended, network, startCommand } from '../support/command.ts'
import { Heard } from '../support/heard.ts'
import { wholeList } from '../support/list-patterns.ts'
import { NEEDS_PROC, NEEDS_SIGNALS } from '../support/platform.ts'

const WORKER = fileURLToPath(new URL('worker.mjs', import.meta.url))
const OPTIONS = { ...NEEDS_SIGNALS, buffered: true }

// They mostly wait for leases.
t.jobs = 7

/** A role whose only voter is `a`, and the workers that its leaders start. */
async function createRole(t: Test, lease = '2s') {
  const workers = new Heard()
  const server = createServer((socket) => {
    const gone = new Promise((resolve) => socket.on('close', resolve))
    socket.on('error', () => {})
    t.teardown(() => void socket.destroy())
    createInterface({ input: socket })
      .on('error', () => {})
      .on('line', (line) => workers.add({ ...JSON.parse(line), gone }))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close())

  const folder = t.testdir()
  const flags = [...(await network()), '--voters', 'a', '--lease', lease]
  const start = (subcommand: string, name: string, ...rest: string[]) => {
    const own = ['--name', name, '--state', join(folder, name)]
    return startCommand(t, ['leader', subcommand, 'pump', ...flags, ...own, ...rest])
  }

  /** Starts a leader, and waits for its worker and the child of that. */
  const lead = async () => {
    const leader = start('run', 'a', '--', process.execPath, WORKER, `${server.address().port}`)
    const worker = await workers.next('a worker', ({ isChild }) => !isChild)
    await workers.until('its child', () => workers.items.some(({ isChild }) => isChild))
    return { leader, watchdogPid: worker.ppid }
  }

  const allGone = () => Promise.all(workers.items.map(({ gone }) => gone))
  return { start, lead, workers, allGone }
}

t.test('a command that ends leaves no child, and passes on its exit code', OPTIONS, async (t) => {
  const { start } = await createRole(t)
  const voter = start('vote', 'a')
  const first = await ended(start('run', 'b', '--', 'sh', '-c', 'sleep 600 & exit 7'))
  t.match(first, { code: 7, errors: /sh ended with 7; this node resigns/ })
  start('run', 'c', '--', 'sleep', '600')
  await voter.next('c leads pump, term ')
  voter.process.kill('SIGINT')
  t.equal(await voter.exited, 0)
})

/** Each leaves the group of the command, and keeps its output open. */
const RUNAWAYS = [
  'timeout 600 sleep 600 &',
  '(env -i timeout 600 sleep 600 &);',
  '(setsid sleep 600 &);',
  `env -i setsid sh -c 'trap "" TERM; echo ready; sleep 600' & wait`,
].join(' ')

t.test('processes that leave the group end with the command', NEEDS_PROC, async (t) => {
  const { start } = await createRole(t)
  const leader = start('run', 'a', '--', 'sh', '-c', RUNAWAYS)
  await leader.next('ready')
  leader.process.kill('SIGINT')
  t.match(await ended(leader), { code: 0, errors: 'sh was ended' })
})

t.test('they also end if the subcommand and its watchdog are killed', NEEDS_PROC, async (t) => {
  const { start } = await createRole(t, '5s')
  const script = RUNAWAYS.replace('ready', `ready '$PPID'`)
  const leader = start('run', 'a', '--', 'sh', '-c', script)
  const line = await leader.next('ready')
  leader.process.kill('SIGSTOP')
  process.kill(Number(line.split(' ')[1]), 'SIGKILL')
  leader.process.kill('SIGKILL')
  t.equal(await leader.exited, 'SIGKILL')
})

t.test('Ctrl-C lets the command clean up', OPTIONS, async (t) => {
  const { start } = await createRole(t, '5s')
  const script = 'trap "echo cleaned; exit 3" TERM; echo ready; while :; do sleep 1 & wait; done'
  const leader = start('run', 'a', '--', 'sh', '-c', script)
  await leader.next('ready')
  leader.process.kill('SIGINT')
  t.match(await ended(leader), { code: 0, text: 'cleaned' })
})

t.test('the command gets its arguments, the input and the output', OPTIONS, async (t) => {
  const command = ['--', 'sh', '-c', 'cat; echo "$0 $LYRE_TERM"; kill -KILL $$', '--help']
  const { start } = await createRole(t)
  const plain = start('run', 'a', ...command)
  plain.type('typed')
  plain.end()
  t.match(await ended(plain), { code: 137, text: /^typed\n--help \d+$/m })
})

t.test('with --json, the output of the command goes to standard error', OPTIONS, async (t) => {
  const { start } = await createRole(t)
  const { code, lines, errors } = await ended(start('run', 'a', '--json', '--', 'echo', 'hello'))
  t.match({ code, errors }, { code: 0, errors: /^hello$/m })
  const events = lines.map((line) => JSON.parse(line))
  t.match(
    events.filter(({ event }) => event === 'run' || event === 'end').slice(-2),
    wholeList([
      { event: 'run', role: 'pump', term: Number },
      { event: 'end', role: 'pump', term: Number, code: 0 },
    ]),
  )
})

t.test('after SIGKILL, a command and a child that ignore SIGTERM end', OPTIONS, async (t) => {
  const { lead, allGone } = await createRole(t)
  const { leader } = await lead()
  leader.process.kill('SIGKILL')
  await allGone()
  t.equal(await leader.exited, 'SIGKILL', 'the watchdog has ended, too')
})

t.test('during SIGSTOP the command ends, and afterwards it runs again', OPTIONS, async (t) => {
  const { lead, workers, allGone } = await createRole(t)
  const { leader } = await lead()
  leader.process.kill('SIGSTOP')
  await allGone()
  const term = Math.max(...workers.items.map(({ term }) => Number(term)))
  leader.process.kill('SIGCONT')
  t.ok(await workers.next('a later term', (worker) => Number(worker.term) > term))
})

t.test('a killed watchdog takes the command and the subcommand with it', OPTIONS, async (t) => {
  const { lead, allGone } = await createRole(t)
  const { leader, watchdogPid } = await lead()
  // So the subcommand cannot be the one that ends the command.
  leader.process.kill('SIGSTOP')
  process.kill(watchdogPid, 'SIGKILL')
  await allGone()
  leader.process.kill('SIGCONT')
  t.match(await ended(leader), { code: 1, errors: 'the watchdog is gone: it ended with SIGKILL' })
})

t.test('a watchdog that was stopped still obeys, so Ctrl-C leaves nothing', OPTIONS, async (t) => {
  const { lead, allGone } = await createRole(t, '5s')
  const { leader, watchdogPid } = await lead()
  process.kill(watchdogPid, 'SIGSTOP')
  leader.process.kill('SIGINT')
  await t.resolves(Promise.all([allGone(), leader.exited]))
})

t.test(
  'an output that is not read does not keep the subcommand from leaving',
  OPTIONS,
  async (t) => {
    const { start } = await createRole(t, '5s')
    const script =
      'trap "head -c 9000000 /dev/zero >&2 & sleep 0.2; exit" TERM; echo ready; sleep 600 & wait'
    const leader = start('run', 'a', '--', 'sh', '-c', script)
    leader.process.stderr.removeAllListeners('data').pause()
    await leader.next('ready')
    leader.process.kill('SIGTERM')
    t.same(await once(leader.process, 'exit'), [0, null])
    leader.process.stderr.destroy()
  },
)

t.test('the subcommand says why it ends when its JSON is no longer read', OPTIONS, async (t) => {
  const { start } = await createRole(t)
  const leader = start('run', 'a', '--json', '--', 'sleep', '600')
  leader.process.stdout.destroy()
  t.match(await ended(leader), { code: 1, errors: 'the output was closed' })
})
