/** In the core, a reader finds a class by the name of its file. */

import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import t from 'tap'

const ROOT = new URL('../../', import.meta.url)
const CORE = ['protocol/peers/', 'protocol/links/', 'protocol/zmtp/', 'src/node/']

/** These share a file with the classes or the interface that they belong to. */
const EXCEPTIONS = [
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

t.test('each class of the core has the name of its file', async (t) => {
  const misnamed = CORE.flatMap((folder) =>
    readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .flatMap((file) => misnamedClassesOf(folder, file)),
  )

  t.strictSame(misnamed.sort(), EXCEPTIONS)
})
