/** The uptime and the boot of this machine. */

import fs from 'node:fs'
import os from 'node:os'
import t from 'tap'
import { bootId, createUptime } from '../../../../src/host/system/boot.ts'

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
    const other = await import('../../../../src/host/system/boot.ts?again')
    t.not(other.bootId, bootId)
    t.equal(other.bootId(), bootId())
    t.match(bootId(), /^[\da-f]{32}$/)
  },
)

t.test(
  'a container with its own uptime has its own id, because the kernel outlives it',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const { statfsSync } = fs
    t.teardown(() => Object.assign(fs, { statfsSync }))
    const ofKernel = await idOn(0x9fa0, 'kernel')
    const ofContainer = await idOn(0x65735546, 'container')
    t.not(ofContainer, ofKernel)
    t.equal(await idOn(0x65735546, 'other'), ofContainer)
  },
)

t.test(
  'a time namespace that shifts the uptime has its own id',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const { readFileSync } = fs
    t.teardown(() => Object.assign(fs, { readFileSync }))
    const idWith = async (seconds) => {
      const { bootId } = await import(`../../../../src/host/system/boot.ts?offset${seconds}`)
      const offsets = `monotonic 0 0\nboottime ${seconds} 0\n`
      fs.readFileSync = (path, ...rest) =>
        String(path).endsWith('timens_offsets') ? offsets : readFileSync(path, ...rest)
      return bootId()
    }
    const { bootId } = await import('../../../../src/host/system/boot.ts')
    const own = bootId()
    t.same([(await idWith(0)) === own, (await idWith(172_800)) === own], [true, false])
  },
)

/** The id that a new process finds if /proc/uptime is on a file system of this type. */
async function idOn(type, processName) {
  const { bootId } = await import(`../../../../src/host/system/boot.ts?${processName}`)
  fs.statfsSync = () => ({ type })
  return bootId()
}
