/** Commands that save in a real tmpfs. */

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { callCommand, ended, lyre, network } from '../../support/command.ts'
import { removeAfter } from '../../support/folders.ts'
import { NEEDS_SHM } from '../../support/platform.ts'

const folderInMemory = (t: Test): string => removeAfter(t, mkdtempSync('/dev/shm/lyre-'))

t.test(
  'deploy names the machines that will forget it, unless they mean it',
  NEEDS_SHM,
  async (t) => {
    const app = t.testdir({ main: 'one' })
    const ram = folderInMemory(t)
    const key = ['--key', join(folderInMemory(t), 'key')]
    await lyre(['secure', ...key])
    const node = ['--group', 'G', ...key, ...(await network())]
    const fetch = (name: string, ...flags: string[]) =>
      callCommand(t, [
        'fetch',
        '--name',
        name,
        '--to',
        join(ram, name),
        '--watch',
        '--atomic',
        ...flags,
        ...node,
      ])

    fetch('pi')
    fetch('kiosk', '--allow-volatile')
    const { code, errors, lines } = await lyre([
      'deploy',
      app,
      '--expect',
      'pi,kiosk',
      '--json',
      ...node,
    ])

    t.equal(code, 0)
    t.match(errors, `lyre: on pi, ${ram}/pi is in memory (a tmpfs), so a reboot loses`)
    const warnings = lines
      .map((line) => JSON.parse(line))
      .filter(({ event }) => event === 'warning')
    t.same(
      warnings.map(({ code, names }) => [code, names]),
      [['disk-volatile', ['pi']]],
    )
  },
)

t.test('a command warns of its state folder, unless a variable allows it', NEEDS_SHM, async (t) => {
  const append = [
    'feed',
    'append',
    'farm',
    '21.5',
    '--state',
    folderInMemory(t),
    ...(await network()),
  ]
  const briefly = [...append, '--wait', '0s']
  t.match((await lyre(briefly)).errors, /is in memory .* set allowVolatile \(--allow-volatile\)\n/)
  t.notMatch((await lyre(briefly, { variables: { LYRE_ALLOW_VOLATILE: '1' } })).errors, 'memory')
})

t.test('saved logs in memory are a problem of the collector', NEEDS_SHM, async (t) => {
  const ram = folderInMemory(t)
  const node = await network()
  const log = callCommand(t, ['log', '--save', ram, '--name', 'eye', ...node])
  await log.next('collecting as eye')
  t.match(await lyre(['status', '--expect', 'eye', ...node]), { code: 1, text: 'disk-volatile' })
  log.process.kill('SIGINT')
  t.match(await ended(log), { code: 0, errors: `${ram} is in memory` })
})
