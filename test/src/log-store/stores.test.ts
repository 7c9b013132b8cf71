/**
 * The stores of a running collector survive what an operator does to their files, and report what
 * they cannot save.
 */

import fs, {
  copyFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join } from 'node:path'
import t, { type Test } from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { createLyre } from '../../../src/index.ts'
import { LogDatabase } from '../../../src/log-store/database.ts'
import { type StoreSettings, Stores } from '../../../src/log-store/stores.ts'
import { newFolder } from '../../support/folders.ts'
import { eventually } from '../../support/heard.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { recordLine } from '../../support/log-lines.ts'
import { NEEDS_UNLINK } from '../../support/platform.ts'

const hasSqlite = process.getBuiltinModule('node:sqlite') !== undefined
const NEEDS_SQLITE = hasSqlite ? NEEDS_UNLINK : { skip: 'this Node.js has no SQLite' }

function storesOf(settings: StoreSettings) {
  const lyre = createLyre({ interface: '127.0.0.1' })
  const said: string[] = []
  const print = (text: string) => void said.push(text)
  const collector = { lyre, keeps: true }
  const network = new Simulation({ seed: 1 })
  const stores = new Stores(settings, collector, { printError: print, warn: print, network })
  return { lyre, said, stores, collector, network }
}

/** Counts the calls of fsyncSync(), and lets them fail on request. */
function watchSyncs(t: Test): { count: number; fails: boolean } {
  const { fsyncSync } = fs
  const syncs = { count: 0, fails: false }
  fs.fsyncSync = () => {
    syncs.count++
    if (syncs.fails) throw new Error('EIO')
  }
  syncBuiltinESMExports()
  t.teardown(() => {
    fs.fsyncSync = fsyncSync
    syncBuiltinESMExports()
  })
  return syncs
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
    t.match(lyre.problems(), wholeList([{ code: 'log-unsaved', subject: save, text: /EEXIST/ }]))
    rmSync(save)
    let sequence = 3
    await eventually('it ends', () => {
      stores.add([recordLine(sequence++)])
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
    t.equal(textsIn(sqlite), what === 'moved' ? '2,3' : '1,2,3', what)
    t.same([said.length, stores.isIncomplete], [1, false], said.join())
    if (what === 'moved') t.equal(textsIn(`${sqlite}.old`), '1', 'the moved one is whole')
  }
})

t.test('a database that moves to another disk loses no record', NEEDS_SQLITE, async (t) => {
  const sqlite = join(newFolder(t), 'logs.db')
  const { stores, network } = storesOf({ sqlite })
  copyFileSync(sqlite, `${sqlite}.early`)
  t.equal(textsIn(`${sqlite}.early`), '', 'a copy has the tables from the start')
  stores.add([recordLine(1)])
  await network.run(60_000)
  stores.add([recordLine(2)])
  copyFileSync(sqlite, `${sqlite}.old`)
  await network.run(10_000)
  stores.add([recordLine(3)])
  rmSync(sqlite)
  await network.run(2_000)
  t.same([textsIn(`${sqlite}.old`), textsIn(sqlite)], ['1', '2,3'])
  stores.close()
})

t.test('lines wait while another program has locked the database', NEEDS_SQLITE, async (t) => {
  const sqlite = join(newFolder(t), 'logs.db')
  const { stores, network, collector, said } = storesOf({ sqlite })
  const other = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(sqlite)
  other.exec('BEGIN IMMEDIATE')
  stores.add([recordLine(1)])
  stores.add([recordLine(2)])
  stores.keep()
  t.notOk(collector.keeps)
  await network.run(10_000)
  t.match(said, wholeList([/another program has locked/]))
  other.close()
  await network.run(10_000)
  t.same([textsIn(sqlite), stores.isIncomplete, collector.keeps], ['1,2', false, true])
  stores.close()
})

t.test('rows that another program deletes stay deleted after VACUUM', NEEDS_SQLITE, async (t) => {
  const sqlite = join(newFolder(t), 'logs.db')
  const { stores, network, said } = storesOf({ sqlite })
  stores.add([recordLine(1, { text: 'x'.repeat(100_000) }), recordLine(2)])
  await network.run(3_000)
  const other = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(sqlite)
  other.exec('DELETE FROM records WHERE sequence = 1; VACUUM')
  other.close()
  stores.add([recordLine(3)])
  await network.run(3_000)
  stores.add([recordLine(4)])
  stores.close()
  t.same([textsIn(sqlite), said], ['2,3,4', []])
})

t.test('files are synced only before nodes erase their records', async (t) => {
  const syncs = watchSyncs(t)
  const { stores, collector } = storesOf({ save: newFolder(t) })
  stores.add([recordLine(1)])
  stores.keep()
  t.equal(syncs.count, 3, 'a new file, its folder and the parent')
  syncs.count = 0
  stores.add([recordLine(2)])
  stores.add([recordLine(3)])
  stores.keep()
  stores.keep()
  t.same([syncs.count, collector.keeps], [1, true])
  syncs.fails = true
  stores.add([recordLine(4)])
  stores.keep()
  t.same([collector.keeps, stores.isIncomplete], [false, true])
  stores.close()
})

t.test('nodes are asked for unsaved lines again, less and less often', NEEDS_UNLINK, async (t) => {
  const save = join(newFolder(t), 'logs')
  const { stores, collector, network } = storesOf({ save })
  rmSync(save, { recursive: true })
  writeFileSync(save, 'no folder')
  const waits: number[] = []
  for (const sequence of [1, 2, 3]) {
    stores.add([recordLine(sequence)])
    const failedAt = network.now
    while (!collector.keeps) await network.run(1_000)
    waits.push(network.now - failedAt)
  }
  t.same(waits, [5_000, 10_000, 20_000])
  stores.close()
})

t.test('one store with all lines lets nodes erase theirs', NEEDS_SQLITE, async (t) => {
  const save = join(newFolder(t), 'logs')
  const { stores, collector } = storesOf({ save, sqlite: `${save}.db` })
  rmSync(save, { recursive: true })
  writeFileSync(save, 'no folder')
  stores.add([recordLine(1)])
  stores.keep()
  t.ok(collector.keeps)
  stores.close()
})

/** Moves the database between two records, while another connection is in a read transaction. */
function moveWhileRead(t: Test) {
  const sqlite = join(newFolder(t), 'logs.db')
  const { stores, ...rest } = storesOf({ sqlite })
  const reader = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(sqlite)
  stores.add([recordLine(1)])
  reader.exec('BEGIN; SELECT count(*) FROM records')
  stores.add([recordLine(2)])
  const shared = statSync(`${sqlite}-shm`).ino
  renameSync(sqlite, `${sqlite}.old`)
  stores.add([recordLine(3)])
  return { sqlite, stores, reader, shared, ...rest }
}

t.test('a database that moves while it is read loses no record', NEEDS_SQLITE, async (t) => {
  const { sqlite, stores, reader, shared, network } = moveWhileRead(t)
  t.not(statSync(`${sqlite}-shm`).ino, shared, 'the new one shares no locks with the reader')
  await network.run(60_000)
  reader.close()
  await network.run(2_000)
  stores.add([recordLine(4)])
  t.same([textsIn(`${sqlite}.old`), textsIn(sqlite)], ['1,2', '1,2,3,4'])
  stores.close()
  t.notOk(stores.isIncomplete)
})

t.test('a moved database that is still read at the end is reported', NEEDS_SQLITE, async (t) => {
  const { sqlite, stores, reader, said } = moveWhileRead(t)
  stores.close()
  reader.close()
  t.match(said.at(-1), /another program still reads the moved file/)
  t.same([textsIn(sqlite), stores.isIncomplete], ['1,2,3', true])
})

t.test(
  'near the reserve of the disk, files replace old ones, and SQLite stops',
  NEEDS_SQLITE,
  async (t) => {
    const { statfsSync } = fs
    t.teardown(() => {
      fs.statfsSync = statfsSync
      syncBuiltinESMExports()
    })
    fs.statfsSync = () => ({ bsize: 4_096, blocks: 1_000, bavail: 200 })
    syncBuiltinESMExports()

    const folder = newFolder(t)
    const said = []
    const say = (text) => said.push(text)
    const context = { network: new Simulation({ seed: 1 }), printError: say, warn: say }
    const settings = { save: join(folder, 'logs'), sqlite: join(folder, 'logs.db'), rotateSize: 1 }
    const stores = new Stores(settings, { keeps: true }, context)
    for (const sequence of [1, 2, 3, 4, 5]) stores.add([recordLine(sequence)])
    stores.close()

    const names = fs.readdirSync(settings.save).filter((name) => name.endsWith('.ndjson'))
    t.same(
      names.map((name) => Number.parseInt(name, 10)),
      [4, 5],
    )
    t.match(said, wholeList([/logs\.db: .* stay free/, /replaces the oldest/, /5 of 5 lines/]))
  },
)
