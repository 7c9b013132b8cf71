/** What a run says about a program file. */

import t from 'tap'
import { storyOf } from '../../../../sim/sweeps/result-formatting.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { playFile, writeProject } from './without-node.ts'

t.test('a loop whose rounds still fail after the calm is a warning', async (t) => {
  const main = `import { startLyre } from 'lyre'; const lyre = await startLyre({ searchMs: 0 })
    let count = 0
    lyre.every(100, () => { if (++count < Number(process.argv[2])) throw new TypeError('no probe') })`
  const file = writeProject(t, main)
  const env = { LYRE_INTERFACE: 'eth0' }
  const { verdict, warnings } = await playFile(file, { env, args: ['Infinity'] })
  t.equal(verdict, 'passed')
  t.match(
    warnings,
    wholeList([
      /^ada went on after an error/,
      /^ada still had the problem round-failed after the recovery period: .*no probe \(a round/,
    ]),
  )
  t.same(
    (await playFile(file, { env, args: ['55'] })).warnings,
    warnings.slice(0, 1),
    'the loop has recovered',
  )
})

t.test('a failure names the class of an error and its causes', async (t) => {
  const main = `class SensorError extends Error {}
    const cause = new RangeError('i2c timeout', { cause: 121 })
    throw new SensorError('cannot read', { cause })`
  const { failure } = await playFile(writeProject(t, main))
  const causes = 'caused by RangeError: i2c timeout, caused by 121'
  t.equal(failure.text, `ada threw SensorError: cannot read, ${causes}`)
})

t.test('an error that is its own cause is named once', async (t) => {
  const main = `const error = new Error('lost'); error.cause = error; throw error`
  t.equal((await playFile(writeProject(t, main))).failure.text, 'ada threw Error: lost')
})

t.test('unfinished work of a package has the line of the program', async (t) => {
  const file = writeProject(t, {
    'main.mjs': `import save from 'saver'
      if (process.argv[2] === '1') throw new Error('lost')
      setTimeout(() => { save('state'); process.kill(process.pid, 'SIGKILL') }, 2_000)`,
    'node_modules/saver/index.js': `const write = (path, done) => require('fs').writeFile(path, '', done)
      module.exports = (path) => new Promise((resolve) => write(path, resolve))`,
  })
  const { failure } = await playFile(file, { args: ({ restarts }) => [`${restarts}`] })
  t.match(
    failure.deaths,
    wholeList([{ unfinished: wholeList([{ text: 'writeFile(state)', site: /main\.mjs:3:/ }]) }]),
  )
})

t.test('if runs differ, the advice names built-in prototypes', async (t) => {
  const verdict = await playFile(writeProject(t, 'setInterval(() => {}, 1_000)'))
  const twin = { ...verdict, digest: 'other' }
  for (const cause of ['modules', 'outside']) {
    const story = storyOf({ type: 'ended', verdict, twin, difference: { cause } })
    t.match(story.join('\n'), /^NOT DETERMINISTIC.*built-in classes and prototypes/s, cause)
  }
})

t.test('a failure has the lines of causes, also those of an AggregateError', async (t) => {
  const main = `const cause = new RangeError('no bus')
    const first = new Error('no probe', { cause })
    const second = new Error('no spare')
    await Promise.any([Promise.reject(first), Promise.reject(second)])`
  const { failure } = await playFile(writeProject(t, main))
  t.match(failure.text, /AggregateError: .*no probe.*no spare.*no bus$/)
  t.match(failure.stack, /caused by Error: no probe\nat .*main\.mjs:2:/)
  t.match(failure.stack, /caused by Error: no spare\nat .*main\.mjs:3:/)
  t.match(failure.stack, /caused by RangeError: no bus\nat .*main\.mjs:1:/)
})
