/** The uptime and the boot of this machine. */

import os from 'node:os'
import t from 'tap'
import { bootId, createUptime } from '../../../src/system/boot.ts'

t.test('the uptime follows the fine clock, and jumps after sleep', async (t) => {
  const { uptime: real } = os
  t.teardown(() => Object.assign(os, { uptime: real }))
  let nowMs = 0
  const uptime = createUptime(() => nowMs)
  const at = (seconds, ms) => {
    os.uptime = () => seconds
    nowMs = ms
    return uptime()
  }
  t.same([at(100, 5), at(100, 6), at(160, 7), at(159, 8)], [100_000, 100_001, 160_000, 160_001])
})

t.test(
  'processes of one boot have the same id',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const other = await import('../../../src/system/boot.ts?again')
    t.not(other.bootId, bootId)
    t.equal(other.bootId(), bootId())
    t.match(bootId(), /^[\da-f]{32}$/)
  },
)
