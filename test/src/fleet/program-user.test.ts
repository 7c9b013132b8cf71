import { symlinkSync } from 'node:fs'
import t from 'tap'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { privilegeLines, unwritableWarnings } from '../../../src/fleet/systemd/program-user.ts'
import { type Changes, merge } from '../../../src/project/installed-settings.ts'
import { describeProgram } from '../../../src/project/program-description.ts'
import { parseCapability } from '../../../src/project/setting-parsers.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const linesOf = (...layers: Changes[]): string =>
  privilegeLines('my.app', describeProgram('my.app', merge(...layers), { name: '' }), [
    'sudo',
    'input',
    'bluetooth',
  ]).join('\n')

t.test('a program gets its own user, low ports and the groups of the hardware', async (t) => {
  t.match(linesOf(), /^User=lyre-my_app$.*=lyre input bluetooth$.*=CAP_NET_BIND_SERVICE$/ms)
})

t.test('root and capabilities last until they are taken back', async (t) => {
  const given = { isRoot: true, capabilities: parseCapability('net_raw') }
  t.match(linesOf(given, {}), /^User=root\nGroup=lyre-my_app$.* CAP_NET_RAW$.* \/run$/ms)
  t.equal(linesOf(given, { isRoot: false, capabilities: parseCapability('none') }), linesOf())
})

t.test('a misspelled capability is refused', async (t) => {
  t.throws(() => parseCapability('CAP_NETRAW'), /such as CAP_NET_RAW/)
})

t.test('the advice for a folder names what is in the way', NEEDS_PROC, async (t) => {
  const root = t.testdir({ home: { ada: { readings: {} } }, srv: {} })
  symlinkSync('../home/ada/readings', `${root}/srv/link`)
  const warningsOf = (folder: string, denied: RegExp): Promise<string[]> => {
    const run = async (_, words) => ({ isOk: !denied.test(words.slice(-2).join(' ')) })
    return unwritableWarnings(new Machine({ root, run }), 'app', merge({ writable: [folder] }))
  }

  for (const folder of ['/home/ada/readings', '/srv/link'])
    t.match(
      await warningsOf(folder, /home\/ada|link$/),
      wholeList([/sudo chmod o\+x \/home\/ada there/]),
    )
  t.match(await warningsOf('/home/ada/readings', /^-w/), wholeList([/sudo chown lyre-app/]))
  t.match(await warningsOf('/home/ada/absent', /absent$/), wholeList([/is missing/]))
})
