import t from 'tap'
import { Supervisor } from '../../../../cli/subcommands/dev/supervisor.ts'
import { executeLine } from '../../../../cli/subcommands/dev/typed-commands.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const LAUNCHES = ['a/sensor', 'a/pump', 'b/sensor'].map((name) => ({
  name,
  args: [],
  cwd: '',
  env: {},
}))

async function supervise() {
  const steps: string[] = []
  const exits = new Map<string, (how: string) => void>()
  const timers = new Set<() => void>()

  const supervisor = new Supervisor({
    print: (text) => steps.push(text),
    schedule(_, callback) {
      timers.add(callback)
      return () => timers.delete(callback)
    },
    start({ name }) {
      steps.push(`start ${name}`)
      return {
        ended: new Promise((resolve) => exits.set(name, resolve)),
        end(signal) {
          steps.push(`${signal} ${name}`)
          exits.get(name)?.(signal)
        },
      }
    },
  })

  await supervisor.replace(LAUNCHES)
  steps.length = 0

  return {
    supervisor,
    steps,
    timers,
    crash: async (name: string) => exits.get(name)?.('exit code 1'),
    type: (line: string) => executeLine(line, supervisor, () => {}),
  }
}

t.test('a machine that is off stays off through a restart', async (t) => {
  const { supervisor, steps, type } = await supervise()
  await type('off a')
  await supervisor.replace(LAUNCHES)
  t.same(steps, ['SIGKILL a/sensor', 'SIGKILL a/pump', 'SIGTERM b/sensor', 'start b/sensor'])
  t.same(await type('on a/pump'), ['a/pump is on'])
})

t.test('a program is switched on all machines, and a wrong name switches nothing', async (t) => {
  const { steps, type } = await supervise()
  t.match(await type('off pump sensr'), wholeList([/no machine or program is called sensr/]))
  t.same(steps, [])
  t.same(await type('off sensor'), ['a/sensor is off', 'b/sensor is off'])
})

t.test('a program that has ended starts again after a pause', async (t) => {
  const { steps, crash, timers } = await supervise()
  await crash('a/pump')
  for (const fire of timers) fire()
  t.match(steps, wholeList([/a.pump has ended with exit code 1/, 'start a/pump']))
})

t.test(
  'no program starts from the output of a failed build, and no timer outlives the end',
  async (t) => {
    const { supervisor, steps, crash, timers } = await supervise()
    supervisor.hold()
    await crash('a/pump')
    for (const fire of timers) fire()
    t.same(steps, ['a/pump has ended with exit code 1, and starts after the next successful build'])

    timers.clear()
    await crash('b/sensor')
    await supervisor.replace([])
    t.equal(timers.size, 0)
  },
)
