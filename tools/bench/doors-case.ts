/** One measurement of `npm run bench -- doors`. It prints the microseconds of one operation. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Build } from './doors/door.ts'
import { DOORS } from './doors/index.ts'

const [name, dist = '', side] = process.argv.slice(2)
const door = DOORS.find((one) => one.name === name)
if (door === undefined) throw new Error(`there is no case ${name}`)

const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
try {
  console.log(await door.measure({ build: new Build(dist), folder, isBaseline: side !== 'lyre' }))
} finally {
  rmSync(folder, { recursive: true })
}
