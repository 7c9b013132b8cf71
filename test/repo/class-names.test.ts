/** In the core, a reader finds a class by the name of its file. */

import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import t from 'tap'
import * as protocol from '../../protocol/index.ts'
import * as lyre from '../../src/index.ts'

const ROOT = new URL('../../', import.meta.url)
const CORE = ['protocol/peers/', 'protocol/links/', 'protocol/zmtp/', 'src/node/']

/** `lyre` or `lyre/protocol` exports these, so their names have to stay. */
const EXPORTED = [
  'AcceptingMechanism',
  'DiallingMechanism',
  'NullMechanism',
  'StatusWatch',
  'ZmtpConnection',
  'ZmtpMessage',
]

function classNameOf(file) {
  return basename(file, '.ts').replace(/(?:^|-)(\w)/g, (_, letter) => letter.toUpperCase())
}

/** The classes of a file that other files can import, and that are not named after it. */
function misnamedClassesOf(folder, file) {
  const text = readFileSync(new URL(folder + file, ROOT), 'utf8')
  const names = [...text.matchAll(/^export (?:abstract )?class (\w+)/gm)].map(([, name]) => name)
  return names.filter((name) => name !== classNameOf(file))
}

t.test('each class of the core has the name of its file, unless it is exported', async (t) => {
  const misnamed = CORE.flatMap((folder) =>
    readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .flatMap((file) => misnamedClassesOf(folder, file)),
  )

  t.strictSame(misnamed.sort(), EXPORTED)
  t.strictSame(
    Object.keys({ ...lyre, ...protocol })
      .filter((name) => EXPORTED.includes(name))
      .sort(),
    EXPORTED,
  )
})
