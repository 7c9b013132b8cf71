/** When `lyre share` ends, and what it says about the fleet. */

import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import {
  expectsPrograms,
  goalStatusOf,
} from '../../../../cli/subcommands/files/share-exit-condition.ts'
import { callCommand, lyre, network } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_LINKS } from '../../../support/platform.ts'

/**
 * `a:done b:failed`. `rejected` has failed its trial, and `left` has exited while it was fetching.
 */
function fleetOf(text) {
  return text.split(' ').map((word) => {
    const [name, told] = word.split(':')
    const state = { rejected: 'failed', left: 'fetching' }[told] ?? told
    const failure = state === 'failed' ? { isFinal: told === 'rejected' } : undefined
    return { peer: { name }, state, failure, isHere: told !== 'left' }
  })
}

t.test('the flags decide when the command ends, and with which code', async (t) => {
  const expect = ['a', 'b']
  const cases = [
    [{}, 'a:done b:fetching', 'waits', 0],
    [{}, 'a:done b:failed', 'waits', 1],
    [{ count: 1 }, 'a:done b:failed', 'ends', 0],
    [{ count: 2 }, 'a:done b:trying', 'waits', 0],
    [{ count: 2 }, 'a:done b:failed', 'waits', 1],
    [{ count: 2 }, 'a:done b:rejected', 'ends', 1],
    [{ count: 2 }, 'a:done b:rejected c:trying', 'waits', 1],
    [{ count: 2, wait: 1 }, 'a:done b:failed', 'ends', 1],
    [{ count: 2, wait: 1 }, 'a:done', 'waits', 1],
    [{ wait: 1 }, 'a:done', 'waits', 0],
    [{ wait: 1 }, 'a:done b:behind', 'waits', 1],
    [{ expect }, 'a:done b:done c:failed', 'ends', 0],
    [{ expect }, 'a:done c:done', 'waits', 1],
    [{ expect }, 'a:done b:left', 'waits', 1],
    [{ expect }, 'a:done b:left b:done', 'ends', 0],
    [{ expect }, 'a:done b:done b:failed', 'ends', 1],
    [{ expect }, 'a/x:done b/x:done bb/x:failed', 'ends', 0],
    [{ expect }, 'a:done b:done b/x:fetching', 'waits', 1],
    [{ expect }, 'a:done b/x:done b/y:left', 'waits', 1],
    [{ expect }, 'a:done b/x:left b/x:done', 'ends', 0],
  ]

  for (const [goal, fleet, ...wanted] of cases) {
    const { isReached, isLost, isSuccess } = goalStatusOf(fleetOf(fleet), goal)
    const found = [isReached || isLost ? 'ends' : 'waits', isSuccess ? 0 : 1]
    t.same(found, wanted, `${JSON.stringify(goal)} ${fleet}`)
  }
})

t.test('only the name of a machine with programs needs the end of the search', async (t) => {
  const fleet = fleetOf('a:done b/x:done')
  t.same(
    ['a', 'b', 'b.local', 'b/x'].map((name) => expectsPrograms(fleet, { expect: [name] })),
    [false, true, true, false],
  )
})

t.test('--expect names the machine that failed and its file, also as JSON', async (t) => {
  const files = { app: { main: 'new', 'a.log': '' }, ada: {}, bob: { app: { main: 'mine' } } }
  const folder = t.testdir(files)
  const node = ['--group', 'G', ...(await network())]
  const flags = ['--exclude', '*.log', '--expect', 'ada,bob', '--json']
  const share = callCommand(t, ['share', join(folder, 'app'), ...flags, ...node])
  const { id, files: count } = JSON.parse(await share.next('"share"'))
  t.equal(count, 1)
  for (const name of ['ada', 'bob']) {
    callCommand(t, ['fetch', '--to', join(folder, name), '--name', name, '--watch', ...node])
  }
  t.match(JSON.parse(await share.next('"fleet"')), {
    ok: false,
    members: wholeList([
      { name: 'ada', state: 'done', version: id },
      { name: 'bob', state: 'failed', version: null, failure: { reason: 'main' } },
    ]),
  })
  t.equal(await share.exited, 1)
  t.match(share.errors, 'lyre: 1 machine done; failed: bob')
})

t.test('the fleet is the last line of JSON, also after a warning', async (t) => {
  const folder = t.testdir({ app: { main: 'new' }, bob: { app: { main: 'mine' } } })
  const node = ['--group', 'G', ...(await network())]
  callCommand(t, ['fetch', '--to', join(folder, 'bob'), '--name', 'bob', '--watch', ...node])
  const { lines } = await lyre(['share', join(folder, 'app'), '--expect', 'bob', '--json', ...node])
  t.match(lines.slice(-3), wholeList(['bob has not got app', 'failed: bob', '"event":"fleet"']))
})

t.test('a person reads of a failed fetch once', async (t) => {
  const folder = t.testdir({ app: { main: 'new' }, bob: { app: { main: 'mine' } } })
  const node = ['--group', 'G', ...(await network())]
  const share = callCommand(t, ['share', join(folder, 'app'), ...node])
  await lyre(['fetch', '--to', join(folder, 'bob'), '--name', 'bob', ...node])
  t.match(await share.next('bob failed'), 'main')
  share.process.kill('SIGINT')
  await share.exited
  t.notMatch(share.errors, 'has not got')
})

t.test('fetch takes the uuid of a publisher, and lists offers in order', async (t) => {
  const folder = t.testdir({ a: 'x' })
  const node = ['--group', 'G', ...(await network())]
  for (const name of ['pi-10', 'pi-2']) {
    await callCommand(t, ['share', join(folder, 'a'), '--name', name, ...node]).next('version')
  }
  const [all, peers] = await Promise.all([
    lyre(['fetch', '--list', ...node]),
    lyre(['peers', '--peer', 'pi-10', '--count', '1', '--json', ...node]),
  ])
  t.match(all.lines, wholeList(['from pi-2;', 'from pi-10;']))
  const [{ uuid }] = JSON.parse(peers.text).peers
  const { text } = await lyre(['fetch', '--list', '--peer', uuid, ...node])
  t.same(text.match(/pi-\d+/g), ['pi-10'])
})

t.test('the table also lists a fleet that is done', async (t) => {
  const folder = t.testdir({ a: 'x' })
  const node = ['--group', 'G', ...(await network())]
  callCommand(t, ['fetch', '--to', join(folder, 'to'), '--name', 'ada', '--watch', ...node])
  t.match(await lyre(['share', join(folder, 'a'), '--expect', 'ada', ...node]), {
    code: 0,
    text: /\nada +[\da-f]{8} +done/,
  })
})

t.test('the way back to the version that a machine has kept ends with 0', async (t) => {
  const files = { one: { app: { a: '1' } }, two: { app: { b: '2' } }, to: { app: { b: 'mine' } } }
  const folder = t.testdir(files)
  await lyre(['secure', '--key', join(folder, 'key')])
  const node = ['--group', 'G', '--key', join(folder, 'key'), ...(await network())]
  const flags = ['--to', join(folder, 'to'), '--name', 'ada', '--watch', '--atomic']
  callCommand(t, ['fetch', ...flags, ...node])
  const deploy = async (version: string) =>
    (await lyre(['share', join(folder, version, 'app'), '--expect', 'ada', ...node])).code
  t.same([await deploy('one'), await deploy('two'), await deploy('one')], [0, 1, 0])
})

t.test('in an open network, --atomic is refused, with or without --watch', async (t) => {
  const node = ['--group', 'G', ...(await network())]
  const fetch = ['fetch', '--to', t.testdir(), '--atomic', ...node]
  for (const args of [fetch, [...fetch, '--watch']])
    t.match(await lyre(args), { code: 2, errors: /--atomic\) needs a sealed network/ })
})

t.test('--wait ends the wait for a machine that is missing', async (t) => {
  const flags = ['--group', 'G', '--expect', 'ada', '--wait', '1ms', ...(await network())]
  t.match(await lyre(['share', t.testdir({ a: 'x' }), ...flags]), {
    code: 1,
    text: /\nada +- +missing/,
    errors: 'the time is up (--wait): 0 machines done; missing: ada',
  })
})

t.test(
  'an entry that is left out makes it end with 1, unless it is excluded',
  NEEDS_LINKS,
  async (t) => {
    const folder = t.testdir({ app: { a: 'x' } })
    symlinkSync(folder, join(folder, 'app/outside'))
    const node = ['--group', 'G', ...(await network())]
    callCommand(t, ['fetch', '--to', join(folder, 'to'), '--name', 'ada', '--watch', ...node])
    const share = ['share', join(folder, 'app'), '--expect', 'ada', ...node]
    const { code, lines } = await lyre([...share, '--json'])
    t.match(
      [code, ...lines.slice(-2)],
      wholeList([1, /version lacks app\/outside.*--exclude/, '"ok":false']),
    )
    t.match(await lyre([...share, '--exclude', 'outside']), { code: 0 })
  },
)
