/** The script that waits for disks, with stand-ins for the commands of systemd. */

import { spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import t from 'tap'
import { mountWaitScript } from '../../../src/fleet/systemd/mount-wait.ts'
import { newFolder } from '../../support/folders.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const STAND_INS = `
systemd-escape() { path=\${2#/}; echo "\${path//\\//-}"; }
sleep() { echo slept; passed=$((passed + 1)); }
systemctl() {
  for pattern; do [[ $JOB != $pattern || $passed -ge $SECONDS_OF_JOB ]] || echo "7 $JOB start"; done
}
`

/** @returns a start, while systemd has a job for some seconds. It gives the seconds waited. */
function boot(t) {
  const RUNTIME_DIRECTORY = `${newFolder(t)}/program`
  mkdirSync(RUNTIME_DIRECTORY)
  return (JOB: string, seconds: number, ...folders: string[]): number => {
    const env = { PATH: process.env.PATH, RUNTIME_DIRECTORY, JOB, SECONDS_OF_JOB: `${seconds}` }
    const words = ['-c', STAND_INS + mountWaitScript('app'), 'data.sh', ...folders]
    const { status, stdout } = spawnSync('bash', words, { env, encoding: 'utf8' })
    t.equal(status, 0)
    return stdout.split('slept').length - 1
  }
}

t.test('a program waits for a disk at, above or below its folder', NEEDS_PROC, async (t) => {
  for (const folder of ['/mnt/usb', '/mnt/usb/readings', '/mnt'])
    t.equal(boot(t)('mnt-usb.mount', 3, '/srv/pictures', folder), 3, folder)
})

t.test('it waits for the disk to which its folder is a link', NEEDS_PROC, async (t) => {
  const link = `${newFolder(t)}/readings`
  symlinkSync('/mnt/usb/readings', link)
  t.equal(boot(t)('mnt-usb.mount', 3, link), 3)
})

t.test('it waits for no other disk', NEEDS_PROC, async (t) => {
  t.equal(boot(t)('mnt-nas.mount', 3, '/mnt/usb'), 0)
  t.equal(boot(t)('mnt-nas.mount', 3), 0)
})

t.test('a mount that never ends delays only the first start', NEEDS_PROC, async (t) => {
  const start = boot(t)
  t.equal(start('mnt-nas.mount', 1e6, '/mnt/nas'), 180)
  t.equal(start('mnt-nas.mount', 1e6, '/mnt/nas'), 0)
})
