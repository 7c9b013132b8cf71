/**
 * The processes of a command. test/end-to-end/leader.slow.test.ts ends those that leave its group.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import t from 'tap'
import { createMarker, ProcessTree } from '../../../cli/shared/processes/process-tree.ts'
import { NEEDS_SIGNALS } from '../../support/platform.ts'

t.test('kill() names a process that refuses the signal', NEEDS_SIGNALS, async (t) => {
  const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' })
  t.teardown(() => void child.kill('SIGKILL'))
  await once(child, 'spawn')
  const family = new ProcessTree(child.pid as number, createMarker())
  const { restore } = t.capture(process, 'kill', () => {
    throw Object.assign(new Error('not permitted'), { code: 'EPERM' })
  })
  t.same([family.kill(), family.isAlive()], [[child.pid], true])
  restore()
  t.same(family.kill(), [])
  await once(child, 'exit')
  t.notOk(family.isAlive())
})
