/** `lyre share` and `lyre fetch`. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { formatTimeLeft } from '../../../../cli/terminal/durations.ts'
import { ProgressBar } from '../../../../cli/terminal/transfer-progress.ts'
import { formatSize } from '../../../../src/base/sizes.ts'
import { publish } from '../../../../src/libraries/files/index.ts'
import { callCommand, lyre, network } from '../../../support/command.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('what one command shares with a group, others fetch', async (t) => {
  const folder = t.testdir({ photos: { a: 'one', b: 'two' }, notes: 'three', ada: {}, bob: {} })
  const node = ['--group', 'OPS', ...(await network())]
  const paths = [join(folder, 'photos'), join(folder, 'notes')]
  const share = callCommand(t, ['share', ...paths, '--count', '2', ...node])
  await share.next('3 files, 11 bytes, for OPS')
  const fetch = (name: string, ...more: string[]) =>
    callCommand(t, ['fetch', '--to', join(folder, name), '--name', name, ...node, ...more])
  const watching = fetch('ada', '--watch')
  await watching.next('notes, photos, 3 files, 11 bytes, is in')
  const once = fetch('bob', '--json')
  t.match(JSON.parse(await once.next('fetched')), { name: 'notes, photos', files: 3, bytes: 11 })
  t.equal(await once.exited, 0)
  await share.next('ada has everything')
  await share.next('bob has everything')
  t.equal(await share.exited, 0)
  watching.process.kill('SIGINT')
  t.equal(await watching.exited, 0)
  t.equal(readFileSync(join(folder, 'bob/photos/b'), 'utf8'), 'two')
  t.match(readdirSync(join(folder, 'ada')).join(), /^(\.lyre-\w+\.(files|kept),){2}notes,photos$/)
  t.same([share.errors, watching.errors, once.errors], ['', '', ''])
})

t.test('the commands say what is missing, and write nothing', async (t) => {
  const folder = t.testdir({ a: 'x' })
  const node = await network()
  const to = join(folder, 'to')
  t.match(await lyre(['share', 'a']), { code: 2, errors: /--group GROUP/ })
  t.match(await lyre(['fetch', '--group', 'G']), { code: 2, errors: /--to FOLDER/ })
  t.match(await lyre(['fetch', '--to', to]), { code: 2, errors: /--group GROUP/ })
  t.match(await lyre(['share', join(folder, 'b'), '--group', 'G', ...node]), {
    code: 2,
    errors: /cannot share .*b: ENOENT/,
  })
  t.match(await lyre(['fetch', '--group', 'G', '--to', to, '--wait', '1ms', ...node]), {
    code: 1,
    errors: /nothing is offered to G: start lyre share/,
  })
  t.notOk(existsSync(to))
})

t.test('fetch names a member that does not answer, and fails', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  for (const node of nodes) {
    simulation.disk(node).writeFile(`/${node.name}`, 'x')
    await simulation.runUntil(publish(node, 'G', [`/${node.name}`]))
  }
  await simulation.run(10_000)
  simulation.crash(nodes[1])
  const fetch = (...flags) => lyre(['fetch', '--group', 'G', ...flags], { simulation })
  t.match(await fetch('--to', '/in'), { code: 1, text: 'ada', errors: 'no answer from bob' })
  t.match(await fetch('--list'), { code: 1, text: 'ada', errors: 'no answer from bob' })
  t.has(await fetch('--to', '/in', '--peer', 'ada'), { code: 0, errors: '' })
})

t.test('fetch does not miss a member that has nothing to do with files', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { group: 'G' })
  simulation.disk(nodes[0]).writeFile('/ada', 'x')
  await simulation.runUntil(publish(nodes[0], 'G', ['/ada']))
  await simulation.run(10_000)
  simulation.crash(nodes[1])
  t.has(await lyre(['fetch', '--group', 'G', '--to', '/in'], { simulation }), {
    code: 0,
    errors: '',
  })
})

t.test('sizes, times and speeds are short', async (t) => {
  t.same([0, 999, 1_000, 1_048_576, 15_728_640, 2 ** 42].map(formatSize), [
    '0 bytes',
    '999 bytes',
    '1.0 KiB',
    '1.0 MiB',
    '15 MiB',
    '4.0 TiB',
  ])
  t.same([0, 1, 99_000, 100_000, 7_200_000].map(formatTimeLeft), [
    '0 s',
    '1 s',
    '99 s',
    '2 min',
    '2 h',
  ])
  const clock = { now: 0 }
  const progress = new ProgressBar(clock)
  const speeds = [0, 100, 300, 10_000].map((now) => {
    clock.now = now
    return progress.measure(10 * now)
  })
  t.same(speeds, [0, 10, 10, 0])
})

t.test('--from is named if nothing matches, and --list --watch shows offers', async (t) => {
  const node = ['--group', 'G', ...(await network())]
  const { errors } = await lyre(['fetch', '--list', '--from', 'eve', '--wait', '1ms', ...node])
  t.match(errors, 'nothing is offered to G by eve (--from)')
  const list = callCommand(t, ['fetch', '--list', '--watch', ...node])
  callCommand(t, ['share', join(t.testdir({ a: 'x' }), 'a'), '--name', 'ada', ...node])
  await list.next('a: 1 file, 1 byte, from ada')
})

t.test('share expands wildcards that no shell has expanded', async (t) => {
  const folder = t.testdir({ 'a.js': '1', 'b.js': '2', 'c.json': '3' })
  const node = ['--group', 'G', ...(await network())]
  await callCommand(t, ['share', join(folder, '*.js'), ...node]).next('2 files, 2 bytes')
  t.match(await lyre(['share', join(folder, '*.ts'), ...node]), {
    code: 2,
    errors: /no file matches .*\*\.ts/,
  })
})
