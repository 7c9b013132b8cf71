/**
 * Each piece of the state of a peer has one owner (docs/internals.md). Its parts have private
 * fields, and this checks the others.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import t from 'tap'

const FOLDER = new URL('../../protocol/peers/', import.meta.url)

function read(name: string): string {
  return readFileSync(new URL(name, FOLDER), 'utf8')
}

t.test('only ConnectionTable assigns to the record of a peer from outside', async (t) => {
  const [, record = ''] = read('peer/peer-record.ts').split(/export class PeerRecord|constructor\(/)
  const fields = [...record.matchAll(/^ {2}(\w+)[: ]/gm)].map(([, field]) => field)
  const assignment = new RegExp(
    `(?<!this|state)\\.(${fields.join('|')})( \\S{0,2}= |\\+\\+|--)`,
    'g',
  )
  const found = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && basename(name) !== 'peer-record.ts')
    .flatMap((name) =>
      [...read(name).matchAll(assignment)]
        .filter(([, , operator]) => !/[=!<>]=/.test(operator))
        .map(([, field]) => `${basename(name)} ${field}`),
    )
  t.same([...new Set(found)].sort(), [
    'connection-table.ts hasNamedInbox',
    'connection-table.ts inboundId',
    'connection-table.ts outbound',
  ])
})
