/** The stores of a running collector survive what an operator does to their files, and report what they cannot save. */

import { renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { LogDatabase } from '../../../../cli/verbs/log/database.ts'
import { type StoreSettings, Stores } from '../../../../cli/verbs/log/stores.ts'
import { createLyre } from '../../../../src/index.ts'
import { newFolder } from '../../../support/folders.ts'
import { eventually } from '../../../support/heard.ts'
import { recordLine } from '../../../support/log-lines.ts'
import { NEEDS_UNLINK } from '../../../support/platform.ts'

const hasSqlite = process.getBuiltinModule('node:sqlite') !== undefined
const NEEDS_SQLITE = hasSqlite ? NEEDS_UNLINK : { skip: 'this Node.js has no SQLite' }

function storesOf(settings: StoreSettings) {
  const lyre = createLyre({ interface: '127.0.0.1' })
  const said: string[] = []
  const say = (text: string) => void said.push(text)
  return { lyre, said, stores: new Stores(settings, { lyre }, { complain: say, warn: say }) }
}

function textsIn(file: string): string {
  const database = LogDatabase.read(file)
  const lines = [...database.lines()].flat()
  database.close()
  return lines.map(({ record }) => record.text).join()
}

t.test(
  'a store that fails is a problem of the node until it works again',
  NEEDS_UNLINK,
  async (t) => {
    const save = join(newFolder(t), 'logs')
    const { lyre, said, stores } = storesOf({ save })
    rmSync(save, { recursive: true })
    writeFileSync(save, 'no folder')
    stores.add([recordLine(1), recordLine(2)])
    t.match(lyre.problems(), [{ code: 'log-unsaved', subject: save, text: /EEXIST/ }])
    rmSync(save)
    await eventually('it ends', () => {
      stores.add([recordLine(3)])
      return lyre.problems().length === 0
    })
    stores.close()
    t.match(said.at(-1), /^2 of \d+ lines were not saved to /)
    t.ok(stores.isIncomplete)
  },
)

t.test('records after the loss of the database go into a new one', NEEDS_SQLITE, async (t) => {
  const harms: Record<string, (file: string) => void> = {
    deleted: (file) => rmSync(file),
    'deleted with its folder': (file) => rmSync(dirname(file), { recursive: true }),
    truncated: (file) => truncateSync(file),
    moved: (file) => renameSync(file, `${file}.old`),
    replaced(file) {
      LogDatabase.open(`${file}.new`).close()
      renameSync(`${file}.new`, file)
    },
  }
  for (const [what, harm] of Object.entries(harms)) {
    const sqlite = join(newFolder(t), 'logs.db')
    const { said, stores } = storesOf({ sqlite })
    stores.add([recordLine(1)])
    harm(sqlite)
    stores.add([recordLine(2)])
    stores.add([recordLine(3)])
    stores.close()
    t.match(textsIn(sqlite), what === 'truncated' ? /2,3$/ : /^2,3$/, what)
    t.same([said.length, stores.isIncomplete], [1, false], said.join())
    if (what === 'moved') t.equal(textsIn(`${sqlite}.old`), '1', 'the moved one is whole')
  }
})
