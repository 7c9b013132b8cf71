/** `lyre pipe -- COMMAND`, with shell scripts as programs. Only a crash needs a process of lyre. */

import t, { type Test } from 'tap'
import { listProcesses } from '../../../../cli/shared/processes/process-table.ts'
import { text } from '../../../../src/index.ts'
import { callCommand, ended, lyre, startCommand } from '../../../support/command.ts'
import { eventually } from '../../../support/heard.ts'
import { createNode, freePort } from '../../../support/nodes.ts'
import { NEEDS_SIGNALS } from '../../../support/platform.ts'

/** Meets the witness, and defines `say`, which whispers to it. */
const PRELUDE = `
  say() { printf '{"whisper":"witness","content":"%s"}\\n' "$1"; }
  echo '{"waitForPeers":1}'
  while read -r line; do case $line in *'"reply"'*) break; esac; done`

async function runScript(
  t: Test,
  script: string,
  start: typeof callCommand | typeof startCommand = callCommand,
) {
  const beaconPort = await freePort()
  const witness = createNode(t, { name: 'witness', beaconPort })
  await witness.lyre.start()
  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const pipe = start(t, ['pipe', ...flags, '--', 'sh', '-c', `${PRELUDE}\n${script}`])
  const said = async (): Promise<string> => text((await witness.next('whisper')).content)
  return { pipe, witness, said }
}

function isRunning(pid: string): boolean {
  return listProcesses()?.some((row) => row.pid === Number(pid)) === true
}

t.test('a program that succeeds says goodbye, and leaves no process', NEEDS_SIGNALS, async (t) => {
  const { pipe, witness, said } = await runScript(
    t,
    'exec <&-; say $PYTHONUNBUFFERED; sleep 99 & say $!',
  )
  t.match(await ended(pipe), { code: 0, errors: /^$/ })
  t.equal(await said(), '1', 'Python does not hold back its commands')
  t.notOk(isRunning(await said()))
  t.match(await witness.next('exit'), { cause: 'goodbye' })
})

t.test('a killed program is a crash, even while a command waits', NEEDS_SIGNALS, async (t) => {
  const script = `say last; echo '{"waitForPeers":9}'; kill -KILL $$`
  const { pipe, witness, said } = await runScript(t, script, startCommand)
  t.match(await ended(pipe), {
    code: 137,
    errors: /last commands.*\n.*sh has failed with exit code 137/,
  })
  t.equal(await said(), 'last')
  t.match(await witness.next('exit'), { cause: 'link' })
})

t.test('a script that exits with 1 still sends what follows a wait', NEEDS_SIGNALS, async (t) => {
  const script = `echo '{"waitForPeers":9,"timeoutMs":700}'; say alarm; exit 1`
  const { pipe, witness, said } = await runScript(t, script, startCommand)
  t.notMatch((await ended(pipe)).errors, 'last commands')
  t.equal(await said(), 'alarm')
  t.match(await witness.next('exit'), { cause: 'link' })
})

t.test(
  'a signal reaches the program, whose last commands are executed',
  NEEDS_SIGNALS,
  async (t) => {
    const script = `trap 'say closing; exit 130' INT; say ready; while read -r line; do :; done`
    const { pipe, witness, said } = await runScript(t, script)
    await said()
    pipe.process.kill('SIGINT')
    t.equal(await said(), 'closing')
    t.equal(await pipe.exited, 0)
    t.match(await witness.next('exit'), { cause: 'goodbye' })
  },
)

t.test('a killed pipe takes its program with it', NEEDS_SIGNALS, async (t) => {
  const { pipe, said } = await runScript(t, 'say $$; exec sleep 99', startCommand)
  const pid = await said()
  t.ok(isRunning(pid))
  pipe.process.kill('SIGKILL')
  await t.resolves(eventually('the program has ended', () => !isRunning(pid)))
})

t.test('prints and wrong commands are shown on standard error', NEEDS_SIGNALS, async (t) => {
  const { pipe } = await runScript(t, `echo ready; echo "{'a': 1}"; echo '{"jion":"A"}'`)
  t.match(await ended(pipe), {
    code: 1,
    errors: /^ready\n{'a': 1}\nlyre: lines like this .*\nlyre: no such command.*"jion".*\n$/,
  })
})

t.test('a failed command fails the pipe, unless the program reads it', NEEDS_SIGNALS, async (t) => {
  const whisper = `echo '{"whisper":"nobody","content":"x"}'`
  const run = async (script: string) => ended((await runScript(t, script)).pipe)
  t.match(await run(`${whisper}; ${whisper}`), { code: 1, errors: /^.*nobody is not here\n$/ })
  t.match(await run(`echo '{"call":"a.b","timeoutMs":1}'`), { code: 1, errors: 'call failed' })
  t.match(await run(`${whisper}; grep -q nobody; say handled`), { code: 0 })

  const script = `trap 'exit 0' USR1; ${whisper}; say $$; sleep 99 & wait`
  const { pipe, said } = await runScript(t, script)
  process.kill(Number(await said()), 'SIGUSR1')
  t.equal(await pipe.exited, 1, 'the reply came while the program ran')
})

t.test('after a stop command, the program runs to its own end', NEEDS_SIGNALS, async (t) => {
  const { pipe, witness } = await runScript(
    t,
    `echo '{"stop":true}'; cat >/dev/null; echo done; exit 3`,
  )
  t.match(await ended(pipe), { code: 3, errors: /^done\n$/ })
  t.match(await witness.next('exit'), { cause: 'goodbye' })
})

t.test('a missing or misplaced command is a usage error', NEEDS_SIGNALS, async (t) => {
  const pipe = (...words: string[]) => lyre(['pipe', '--interface', '127.0.0.1', ...words])
  t.match(await pipe('--', 'no-such-program'), { code: 2, errors: 'cannot be run' })
  t.match(await pipe('--', ''), { code: 2, errors: 'name a program after --' })
  t.match(await pipe('--want-nothing', 'true'), { code: 2, errors: 'write -- before it' })
})
