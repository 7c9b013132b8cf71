/** How `lyre install` orders the machines of a project, connects to them, and moves programs. */

import { readFileSync, writeFileSync } from 'node:fs'
import { setImmediate as turn } from 'node:timers/promises'
import t from 'tap'
import { chooseMachines } from '../../../cli/subcommands/install/usage.ts'
import { targetsIn } from '../../../cli/subcommands/programs/targets.ts'
import { runInBatches } from '../../../src/fleet/laptop/batches.ts'
import { SshConnections } from '../../../src/fleet/laptop/connections.ts'
import { Handover } from '../../../src/fleet/laptop/handover.ts'
import {
  findMoves,
  findWaiting,
  reviewMove,
  unseenMoveWarnings,
} from '../../../src/fleet/plan/moves.ts'
import { planSteps } from '../../../src/fleet/plan/steps.ts'
import { readProject } from '../../../src/project/read.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { IS_WINDOWS } from '../../support/platform.ts'

const file = `${newFolder(t)}/lyre.jsonc`
writeFileSync(
  file,
  JSON.stringify({
    name: 'farm',
    app: '.',
    programs: {
      fan: { run: 'fan.js' },
      pump: { run: 'pump.js', nodes: ['pump'], may: { serve: ['pump'] } },
    },
    machines: { a: { programs: ['fan'] }, b: { programs: ['fan', 'pump'] } },
  }),
)
const project = readProject(file)
const [plain, server] = project.machines

/** @returns the index of each job that has begun, with a `+` for each that ran beside it. */
async function schedule(jobs: object[]): Promise<string> {
  const begun: string[] = []
  let activeCount = 0
  await runInBatches(
    jobs.map((job, index) => ({
      machine: { stated: {} },
      isRunning: false,
      moves: [],
      verdicts: [],
      index,
      ...job,
    })),
    async ({ index, verdicts }) => {
      begun.push(index + '+'.repeat(activeCount++))
      await turn()
      activeCount--
      return verdicts.shift() ?? 'passed'
    },
  )
  return begun.join(' ')
}

t.test('five machines are installed at a time after one has passed', async (t) => {
  t.equal(
    await schedule([{ verdicts: ['failed'] }, ...Array(7).fill({})]),
    '0 1 2 3+ 4++ 5+++ 6++++ 7++++',
  )
})

t.test('a bad version reaches only one machine whose programs run', async (t) => {
  t.equal(
    await schedule([{}, { isRunning: true, verdicts: ['harmful'] }, { isRunning: true }]),
    '0 1',
  )
})

t.test('one copy of each running program is installed before its others', async (t) => {
  const running = (name) => ({ isRunning: true, machine: { stated: { programs: [{ name }] } } })
  t.equal(await schedule(['fan', 'fan', 'pump', 'pump', 'pump'].map(running)), '0 1 2+ 3 4+')
})

t.test('moved programs and services come first', async (t) => {
  t.equal(await schedule([{}, { isServer: true }, { moves: [{}] }]), '2 1 0+')
})

t.test('a new machine is tried again as long as others pass after it', async (t) => {
  const failing = (count: number) => ({ verdicts: Array(count).fill('unhealthy') })
  t.equal(await schedule([failing(2), failing(1), {}]), '0 1 2 0 1 0')
  t.equal(await schedule([failing(9), failing(9)]), '0 1')
})

t.test('machines are chosen by name or destination, and settings stay in the file', async (t) => {
  t.same(chooseMachines(project, {}, ['b.local', 'a', 'b']), [server, plain])
  t.throws(() => chooseMachines(project, {}, ['c']), /no machine c. It has a, b/)
  t.throws(() => chooseMachines(project, { replace: true }, []), /needs named machines/)
  t.throws(() => chooseMachines(project, { memoryMax: 0 }, []), /--memory-max, and set "memoryMax"/)
})

t.test('output and restart find a program by the file', async (t) => {
  t.same(targetsIn(project, []), ['a/farm', 'b/farm'])
  t.same(targetsIn(project, ['pump', 'a']), ['b/farm@pump', 'a'])
})

t.test('a reserved name moves only if its old copy can stop, or is gone', async (t) => {
  const moves = findMoves(project, [server], new Map([['a', ['fan', 'pump']]]))
  t.same(moves, [{ program: server.programs[1], from: 'a', to: 'b' }])
  t.match(reviewMove(project, moves[0], ['a', 'b']), /without its state/)
  t.throws(() => reviewMove(project, moves[0], ['b']), /a still runs pump.* install a b/)
  t.throws(() => reviewMove(project, { ...moves[0], from: 'c' }, ['b']), /--app farm --remove/)

  const alone = new Map([['b', ['fan']]])
  t.same(findMoves(project, [server], alone), [])
  t.match(
    unseenMoveWarnings(project, [server], alone),
    wholeList([/^pump is new on b. If it comes from a,/]),
  )
})

t.test('a machine keeps a program until its new machine can be installed', async (t) => {
  const waiting = (connected, installed: Record<string, string[]>): string[] => [
    ...findWaiting(project, connected, new Map(Object.entries(installed))).values(),
  ]
  t.match(waiting([plain], { a: ['pump'] }), wholeList([/keeps pump until b .* install a b/]))
  t.match(waiting([plain], { a: ['pump'], b: [] }), wholeList([/keeps pump/]))
  t.same(waiting([plain], { a: ['pump'], b: ['pump'] }), [])
  t.same(waiting([plain, server], { a: ['pump'], b: [] }), [])
  t.same(waiting([plain], { a: ['deleted'] }), [])
})

t.test('a move names the data that stays behind', async (t) => {
  const move = { program: plain.programs[0], from: 'a', to: 'b' }
  t.match(reviewMove({ ...project, data: ['db'] }, move, ['a', 'b']), '/opt/lyre/farm/db stays')
})

t.test('a program with a secret moves only together with its old machine', async (t) => {
  const move = { program: { ...plain.programs[0], secrets: ['TOKEN'] }, from: 'a', to: 'b' }
  t.throws(() => reviewMove(project, move, ['b']), /TOKEN.* install a b/)
  t.match(reviewMove(project, move, ['b'], ['TOKEN']), /also runs there/)
})

t.test('a machine gives up a program only after the step of its receiver', async (t) => {
  const machines = ['a', 'b', 'c'].map((name) => ({ machine: { ...plain, name } }))
  const order = (...routes: string[]): string => {
    const moves = routes.map(([from, to]) => ({ from, to, program: { name: from + to } }))
    return planSteps(machines, moves as never)
      .map(({ machine, kept }) => [machine, ...kept].map(({ name }) => name).join(' keeps '))
      .join(', ')
  }
  t.equal(order(), 'a, b, c')
  t.equal(order('ab', 'bc'), 'c, b, a')
  t.equal(order('ab', 'ba'), 'a keeps ab, b, a, c')
  t.equal(order('ab', 'bc', 'ca'), 'a keeps ab, c, b, a')
})

t.test('after a failed move, the old copy starts only when the new one has ended', async (t) => {
  const stepsIf = async (...failing: string[]): Promise<string[]> => {
    const steps: string[] = []
    const copy = (age: string) => ({
      async control(action: string): Promise<void> {
        if (failing.includes(`${action} ${age}`)) throw new Error('it has failed')
        steps.push(`${action} ${age}`)
      },
    })
    const handover = new Handover({ target: copy('new') as never, print() {}, warn() {} }, [
      { program: server.programs[1], from: 'a', to: 'b', source: copy('old') },
    ])
    await handover.stopOldCopies()
    await handover.undo()
    return steps
  }
  t.same(await stepsIf(), ['stop old', 'remove new', 'start old'])
  t.same(await stepsIf('remove new'), ['stop old', 'stop new', 'start old'])
  t.same(await stepsIf('remove new', 'stop new'), ['stop old'])
})

const NEEDS_SH = { skip: IS_WINDOWS && 'Windows has no sh' }
const SSH = `#!/bin/sh
fail() { printf '%s\\r\\n' "$@" >&2; exit 255; }
case "$*" in
  *Batch*' off sh') fail 'ssh: connect to host off port 22: No route to host' ;;
  *Batch*' new sh') fail '@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @' \\
    'Offending ED25519 key in /known:1' 'Host key for [pi]:22 has changed and you have' ;;
  *Batch*) fail 'Permission denied (publickey,password).' ;;
esac
shift $(($# - 2))
echo "ssh $1" >> "$PROMPTS"
echo 'lyre-install password' >&2
while read -r line; do [ "$line" != secret ] || printf 'lyre-install {}\\nlyre-install {}\\n'; done
`

t.test('prompts come in order, and a changed host key gets its remedy', NEEDS_SH, async (t) => {
  const folder = newFolder(t)
  const variables = { PATH: folder, PROMPTS: `${folder}/prompts` }
  writeFileSync(`${folder}/ssh`, SSH, { mode: 0o755 })
  const ask = async (host: string): Promise<string> => {
    writeFileSync(variables.PROMPTS, `sudo ${host}\n`, { flag: 'a' })
    return 'secret'
  }
  const options = {
    app: 'farm',
    pack: new Uint8Array(),
    variables,
    signal: new AbortController().signal,
  }
  const connections = new SshConnections(options, { ask, close() {} } as never)
  const results = await Promise.allSettled(
    ['off', 'a', 'new', 'b'].map((host) => connections.open(host)),
  )
  await connections.close()

  t.equal(readFileSync(variables.PROMPTS, 'utf8'), 'ssh a\nsudo a\nssh b\nsudo b\n')
  t.match(
    results,
    wholeList([
      { reason: { kind: 'unreachable' } },
      { status: 'fulfilled' },
      { reason: { message: "ssh-keygen -f /known -R '[pi]:22'" } },
      { status: 'fulfilled' },
    ]),
  )
})
