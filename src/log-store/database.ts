// A database of logs, with the SQLite of Node.js. Nodes number their records, so a record that is
// added twice is stored once. schema.ts has the tables.

import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  openSync,
  readSync,
  realpathSync,
  rmSync,
  statSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL, type URL } from 'node:url'
import { BoundedCache } from '../base/bounded-cache.ts'
import { codeOf } from '../base/disk-helpers.ts'
import { type LogLine, UsageError } from '../index.ts'
import { parseSavedObject } from '../json-lines/saved-json.ts'
import { type FilePath, isLine, LINE_BYTES_MAX } from './archive.ts'
import { chooseRows, type SavedRange } from './row-choice.ts'
import { COLUMNS, SCHEMA, UPGRADE } from './schema.ts'
import type { Selection } from './selection.ts'
import type { Database, Row, Statement, Value } from './sqlite.ts'

type Table = keyof typeof COLUMNS

type Sqlite = {
  readonly DatabaseSync: new (
    path: string | URL,
    options: { readonly readOnly: boolean },
  ) => Database
}
type RecordLine = Extract<LogLine, { event: 'record' }>

const MAGIC = 'SQLite format 3\0'
/** Rows per query. Even this many of the largest records fit into a small heap. */
const PAGE_COUNT = 32
/**
 * How many counters #count() keeps. It needs one per node and level to number the records of
 * protocol version 1.
 */
const ALIKE_MAX = 16_384
/** SQLITE_READONLY and SQLITE_CANTOPEN. */
const UNWRITABLE = [8, 14]
const SQLITE_BUSY = 5
/** How long SQLite waits for the lock of another program. */
export const BUSY_TIMEOUT_MS = 5_000
const FIND_TABLE = "SELECT name FROM sqlite_master WHERE type = 'table' AND name = ?"

/** Whether a file is a database. */
export function isDatabase(path: FilePath): boolean {
  if (!existsSync(path)) return false
  const header = new Uint8Array(MAGIC.length)
  const file = openSync(path, 'r')
  try {
    readSync(file, header, 0, header.length, 0)
  } catch {
    // The path is a folder.
    return false
  } finally {
    closeSync(file)
  }
  return Buffer.from(header).toString('latin1') === MAGIC
}

/** Whether the write-ahead log (WAL) beside the database is not empty. */
function hasChanges(path: string): boolean {
  return (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0
}

/** Whether SQLite failed because it could not create its files. */
function needsFiles(error: unknown): boolean {
  const { errcode = 0 } = ((error as Error).cause ?? {}) as { readonly errcode?: number }
  return UNWRITABLE.includes(errcode & 0xff)
}

/** Whether add() failed because another program is writing. */
export function isLocked(error: unknown): boolean {
  const { errcode = 0 } = error as { readonly errcode?: number }
  return (errcode & 0xff) === SQLITE_BUSY
}

/** A database in a file. */
export class LogDatabase {
  readonly #database: Database
  readonly #inserts: Partial<Record<Table, Statement>> = {}
  /**
   * For protocol version 1: the latest timestamp of each node and level, and how many records have
   * it.
   */
  readonly #alike = new BoundedCache<string, { time: number; count: number }>(ALIKE_MAX)
  /** SQLite changes this number when another program writes. */
  readonly #dataVersion: number
  #closed: (() => void) | undefined
  #unreadableCount = 0
  #hasChosen = false

  private constructor(database: Database) {
    this.#database = database
    this.#dataVersion = this.#pragma('data_version')
  }

  /**
   * Opens a database to add records, and creates it if it does not exist.
   * @throws UsageError if this Node.js has no SQLite, or the file is not a database of logs.
   */
  static open(path: string): LogDatabase {
    return LogDatabase.#open(path, SCHEMA)
  }

  /**
   * Opens a database to read it without changing it.
   * @throws UsageError as open() does.
   */
  static read(path: string): LogDatabase {
    try {
      return LogDatabase.#open(path, undefined)
    } catch (error) {
      if (!needsFiles(error)) throw error
    }
    // SQLite needs to create files beside a database to read it, unless it is opened as immutable.
    // But that mode ignores the records in the WAL, and Node.js 22.13 does not support it. A
    // temporary copy works in both cases.
    const real = realpathSync(path)
    if (hasChanges(real)) return LogDatabase.#readCopy(real)
    const url = pathToFileURL(real)
    url.searchParams.set('immutable', '1')
    try {
      return LogDatabase.#open(url, undefined)
    } catch {
      return LogDatabase.#readCopy(real)
    }
  }

  static #readCopy(path: string): LogDatabase {
    let folder: string | undefined
    const remove = () => folder !== undefined && rmSync(folder, { recursive: true, force: true })
    try {
      folder = mkdtempSync(join(tmpdir(), 'lyre-log-'))
      const copy = join(folder, 'logs.db')
      copyFileSync(path, copy)
      if (hasChanges(path)) copyFileSync(`${path}-wal`, `${copy}-wal`)
      const database = LogDatabase.#open(copy, undefined, path)
      // Delete the copy while it is open, so that nothing remains if the process is killed. Windows
      // allows that only after closing.
      if (process.platform === 'win32') database.#closed = remove
      else remove()
      return database
    } catch (cause) {
      remove()
      if (cause instanceof UsageError) throw cause
      throw new UsageError(
        `${path} is in a read-only folder, and cannot be copied to ${tmpdir()}: ${(cause as Error).message}; set TMPDIR to a folder with room for it`,
        { cause },
      )
    }
  }

  static #open(path: string | URL, schema: string | undefined, name = String(path)): LogDatabase {
    const { DatabaseSync } = sqlite()
    let database: Database | undefined
    try {
      database = new DatabaseSync(path, { readOnly: schema === undefined })
      database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`)
      if (schema !== undefined) database.exec(schema)
      if (!hasTable(database, 'records')) throw new Error('it has no table named records')
      if (schema !== undefined) upgrade(database)
      return new LogDatabase(database)
    } catch (cause) {
      database?.close()
      throw new UsageError(`cannot use ${name} as a database: ${(cause as Error).message}`, {
        cause,
      })
    }
  }

  /**
   * Adds lines, except gaps without an epoch.
   * @returns the number of new records.
   */
  add(lines: readonly LogLine[]): number {
    let added = 0
    this.#database.exec('BEGIN IMMEDIATE')
    try {
      for (const line of lines) {
        if (line.event === 'record') added += this.#insert('records', line, this.#valuesOf(line))
        else if (line.epoch !== undefined) this.#insert('notices', line, valuesOfNotice(line))
      }
      this.#database.exec('COMMIT')
    } catch (error) {
      // The rollback may fail, because SQLite has already rolled back if the disk is full.
      this.#attempt('ROLLBACK')
      throw error
    }
    return added
  }

  /**
   * Limits lines() to the records that a query needs, if that is possible. Call it at most once.
   * @param onSaved gets the numbers of saved records, so that those left out do not look like gaps.
   */
  select(selection: Selection, onSaved: (saved: SavedRange) => void): void {
    // One transaction, because a collector may add records meanwhile.
    this.#database.exec('BEGIN')
    try {
      const hasChosen = chooseRows(this.#database, selection, onSaved)
      this.#database.exec('COMMIT')
      this.#hasChosen = hasChosen
    } catch (error) {
      this.#attempt('ROLLBACK')
      // Reading all rows needs neither temporary space nor the upgraded schema, and reports damage.
      if (codeOf(error) !== 'ERR_SQLITE_ERROR') throw error
    }
  }

  /** The number of records that lines() reads. */
  get count(): number {
    const table = this.#hasChosen ? 'chosen' : 'records'
    const [row] = this.#database.prepare(`SELECT count(*) AS count FROM ${table}`).all()
    const { count } = row ?? {}
    return Number(count)
  }

  /** How many rows lines() has skipped, because they are no records. */
  get unreadableCount(): number {
    return this.#unreadableCount
  }

  /**
   * All lines in the order of their time, in batches. Gaps and restarts come before the records of
   * the same time.
   */
  *lines(): Generator<LogLine[], void> {
    this.#unreadableCount = 0
    const isUpgraded = hasTable(this.#database, 'notices')
    const notices = isUpgraded ? this.#pages('notices', true) : undefined
    let next = notices?.next().value
    for (const records of this.#pages('records', isUpgraded)) {
      const lastMs = records.at(-1)?.time ?? Number.NEGATIVE_INFINITY
      for (
        ;
        next !== undefined && (next[0]?.time ?? lastMs) <= lastMs;
        next = notices?.next().value
      ) {
        yield next
      }
      yield records
    }
    for (; next !== undefined; next = notices?.next().value) yield next
  }

  /** Sets how long a write waits for the lock of another program. */
  setBusyTimeout(ms: number): void {
    this.#database.exec(`PRAGMA busy_timeout = ${ms}`)
  }

  /**
   * Copies the write-ahead log (WAL) into the database file, even if that file was moved.
   * `TRUNCATE` also empties the WAL.
   * @returns false if records remain only in the WAL, because of another program or an error.
   */
  checkpoint(mode: 'PASSIVE' | 'TRUNCATE'): boolean {
    try {
      const [row = {}] = this.#database.prepare(`PRAGMA wal_checkpoint(${mode})`).all()
      const { busy, log, checkpointed } = row
      return busy === 0 && log === checkpointed
    } catch {
      return false
    }
  }

  /**
   * Whether another program has changed the database so that it fits into a file of this size, as
   * VACUUM does.
   */
  hasShrunkTo(bytes: number): boolean {
    try {
      const needed = this.#pragma('page_count') * this.#pragma('page_size')
      return this.#pragma('data_version') !== this.#dataVersion && needed > 0 && needed <= bytes
    } catch {
      return false
    }
  }

  /** Whether SQLite finds no damage. It reads the whole file. */
  isSound(): boolean {
    try {
      this.#database.exec('PRAGMA shrink_memory')
      const [row = {}] = this.#database.prepare('PRAGMA quick_check(1)').all()
      return Object.values(row)[0] === 'ok'
    } catch {
      return false
    }
  }

  close(): void {
    this.#database.close()
    this.#closed?.()
  }

  #pragma(name: string): number {
    const [row = {}] = this.#database.prepare(`PRAGMA ${name}`).all()
    return Number(row[name])
  }

  #attempt(sql: string): void {
    try {
      this.#database.exec(sql)
    } catch {}
  }

  *#pages(table: Table, hasStableIds: boolean): Generator<LogLine[], undefined> {
    // Another program may have written oversized values. The query replaces them, so that they are
    // never loaded.
    const columns = [...COLUMNS[table], ...(hasStableIds ? ['stable_id'] : [])].map(
      (name) => `iif(length(${name}) > ${LINE_BYTES_MAX}, x'', ${name}) AS ${name}`,
    )
    const [source, order] =
      this.#hasChosen && table === 'records'
        ? ['chosen CROSS JOIN records ON id = chosen_id', 'chosen_time, chosen_id']
        : [table, `${table}.time, id`]
    const page = this.#database.prepare(
      `SELECT id, ${columns.join(', ')} FROM ${source} WHERE (${order}) > (?, ?)
       ORDER BY ${order} LIMIT ${PAGE_COUNT}`,
    )
    let place: readonly [Value, Value] = [Number.MIN_SAFE_INTEGER, 0]
    for (;;) {
      const rows = page.all(...place)
      const { time, id } = rows.at(-1) ?? {}
      if (time === undefined || id === undefined) return undefined
      place = [time, id]
      const lines = rows.map(table === 'records' ? lineOf : noticeOf).filter(isLine)
      this.#unreadableCount += rows.length - lines.length
      yield lines
    }
  }

  /**
   * @param values the values of the columns from `event` onwards.
   * @returns 1 if the row is new.
   */
  #insert(table: Table, { time, node }: LogLine, values: readonly Value[]): number {
    const columns = ['stable_id', ...COLUMNS[table]]
    this.#inserts[table] ??= this.#database.prepare(
      `INSERT OR IGNORE INTO ${table} (${columns}) VALUES (${columns.map(() => '?')})`,
    )
    const head = [node.stableId ?? null, time, keyOf(node), node.name, node.address]
    return Number(this.#inserts[table].run(...head, ...values).changes)
  }

  #valuesOf({ offsetMs, node, record }: RecordLine): Value[] {
    const { version, level, event, time, peer = null, group = null, text, fields } = record
    const { epoch, sequence } =
      version === 2 ? record : this.#count(`${keyOf(node)} ${level}`, time)
    return [
      ...[event, level, epoch ?? 0, sequence ?? 0, version, time, offsetMs, peer, group, text],
      fields === undefined ? null : JSON.stringify(fields),
    ]
  }

  /**
   * Records of protocol version 1 have no sequence numbers, so this numbers those with the same
   * timestamp.
   */
  #count(key: string, time: number): { readonly epoch: number; readonly sequence: number } {
    let alike = this.#alike.get(key)
    if (alike?.time !== time) {
      alike = { time, count: 0 }
      this.#alike.set(key, alike)
    }
    return { epoch: time, sequence: ++alike.count }
  }
}

/**
 * Hides the warning of some Node.js versions that SQLite is experimental. Users of the command need
 * not know that.
 */
function sqlite(): Sqlite {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    const found = process.getBuiltinModule?.('node:sqlite')
    if (found !== undefined) return found as Sqlite
    throw new UsageError(
      `Node.js ${process.version} has no SQLite. Use 22.13 or later, or save the logs with ` +
        '--save FOLDER and run lyre log import later',
    )
  } finally {
    process.emitWarning = emitWarning
  }
}

function hasTable(database: Database, table: Table): boolean {
  return database.prepare(FIND_TABLE).all(table).length > 0
}

/**
 * Upgrades the schema. Another process may do so at the same time, so it checks again inside the
 * transaction.
 */
function upgrade(database: Database): void {
  if (hasTable(database, 'notices')) return
  database.exec('BEGIN IMMEDIATE')
  if (!hasTable(database, 'notices')) database.exec(UPGRADE)
  database.exec('COMMIT')
}

function keyOf({ uuid, hash, address }: LogLine['node']): string {
  return uuid ?? `${hash}@${address}`
}

function valuesOfNotice(line: Exclude<LogLine, RecordLine>): Value[] {
  const { level = '', sequence = 0, count = 0 } = line.event === 'gap' ? line : {}
  return [line.event, level, line.epoch ?? 0, sequence, count]
}

function nodeOf({ node, name, address, version, stable_id: stableId }: Row): unknown {
  const [hash = ''] = String(node).split('@')
  return {
    ...(version === undefined || version === 2 ? { uuid: String(node) } : { hash: Number(hash) }),
    ...(typeof stableId === 'string' && { stableId }),
    name: String(name),
    address: String(address),
  }
}

function noticeOf(row: Row): unknown {
  const { event, time, epoch, level, sequence, count } = row
  return {
    event,
    time,
    node: nodeOf(row),
    epoch,
    ...(event === 'gap' && { level, sequence, count }),
  }
}

function lineOf(row: Row): unknown {
  const { time, version, level, event, epoch, sequence, sent } = row
  const { offset_ms: offsetMs, peer, group_name: group, text, fields } = row
  return {
    event: 'record',
    time: Number(time),
    offsetMs: Number(offsetMs),
    node: nodeOf(row),
    record: {
      version: version === 2 ? 2 : 1,
      level: String(level),
      event: String(event),
      time: Number(sent),
      ...(version === 2 && { epoch: Number(epoch), sequence: Number(sequence) }),
      ...(peer !== null && peer !== undefined && { peer }),
      ...(typeof group === 'string' && { group }),
      text,
      ...(fields !== null && { fields: parseSavedObject(String(fields), LINE_BYTES_MAX) ?? null }),
    },
  }
}
