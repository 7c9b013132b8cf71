/** Reads the tutorial and the units of examples/greenhouse/. */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'

const FOLDER = fileURLToPath(new URL('../../examples/greenhouse', import.meta.url))

function read(name: string): string {
  return readFileSync(join(FOLDER, name), 'utf8')
}

t.test('the tutorial shows each program whole, and no other code than the example', async (t) => {
  const page = read('../../docs/guide/greenhouse.md')
  const blocks = Array.from(page.matchAll(/^```js\n(.*?)^```$/gms), ([, code]) => code)
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.mjs'))
  t.same(
    names.filter((name) => !blocks.includes(read(name))),
    ['demo.mjs', 'greenhouse.scenario.mjs'],
  )
  t.same(
    blocks.filter((code) => !names.some((name) => read(name).includes(code))),
    [],
  )
})

const isAbsent = spawnSync('systemd-analyze', ['--version']).error !== undefined
const skip = isAbsent && 'there is no systemd-analyze here; the Debian package systemd has it'
t.test('systemd accepts the units', { skip }, async (t) => {
  const folder = t.testdir()
  const verify = (name: string, unit: string) => {
    const path = join(folder, name)
    writeFileSync(path, unit.replace(/(?<=^ExecStart=)\S+/m, process.execPath))
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' })
    return { status, complaints: stderr }
  }
  for (const name of ['greenhouse@.service', 'greenhouse-updates.service']) {
    t.same(verify(name, read(name)), { status: 0, complaints: '' }, name)
  }
  const wrong = read('greenhouse@.service').replace('Restart=always', 'Restart=sometimes')
  t.match(verify('wrong@.service', wrong).complaints, /sometimes/, 'it would have said so')
})
