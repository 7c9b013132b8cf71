// A database of logs, with the SQLite of Node.js. Nodes number their records, so a record that is added twice is stored once.
// Gaps are missing numbers, so they are a view.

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
import { type LogLine, UsageError } from '../../../src/index.ts'
import { parseSavedObject } from '../../../src/json/saved-json.ts'
import { Recent } from '../../shared/recent.ts'
import { isLine, LINE_BYTES_MAX } from './archive.ts'

/** The part of node:sqlite that is used here. The types for Node.js 20 do not have it. */
interface Database {
  exec(sql: string): void
  prepare(sql: string): Statement
  close(): void
}

interface Statement {
  run(...values: readonly Value[]): { readonly changes: number | bigint }
  all(...values: readonly Value[]): Readonly<Record<string, Value>>[]
}

type Value = string | number | null

type Sqlite = {
  readonly DatabaseSync: new (
    path: string | URL,
    options: { readonly readOnly: boolean },
  ) => Database
}
type RecordLine = Extract<LogLine, { event: 'record' }>

const MAGIC = 'SQLite format 3\0'
/** Records in a batch. So many of the largest ones fit into a small heap. */
const PAGE_COUNT = 32
/** How many levels of nodes with version 1 are remembered. */
const ALIKE_MAX = 16_384
/** SQLITE_READONLY and SQLITE_CANTOPEN. */
const UNWRITABLE = [8, 14]
const PATIENCE = 'PRAGMA busy_timeout = 5000;'
const SCHEMA = `
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS records (
  id INTEGER PRIMARY KEY,
  time INTEGER NOT NULL,       -- by the clock of the collector, in milliseconds since 1970
  node TEXT NOT NULL,          -- uuid; of version 1, hash@address
  name TEXT NOT NULL,
  address TEXT NOT NULL,
  version INTEGER NOT NULL,
  level TEXT NOT NULL,
  event TEXT NOT NULL,
  epoch INTEGER NOT NULL,      -- of version 1, its time
  sequence INTEGER NOT NULL,   -- of version 1, which one of that time
  sent INTEGER NOT NULL,       -- by the clock of the node
  offset_ms INTEGER NOT NULL,
  peer,
  group_name TEXT,
  text TEXT NOT NULL,
  fields TEXT,
  UNIQUE (node, epoch, level, sequence)
);
CREATE INDEX IF NOT EXISTS records_by_time ON records (time, id);
CREATE VIEW IF NOT EXISTS gaps AS
SELECT node, name, level, epoch, before + 1 AS sequence, sequence - before - 1 AS count, time
FROM (
  SELECT *, lag(sequence) OVER (PARTITION BY node, epoch, level ORDER BY sequence) AS before
  FROM records WHERE version = 2
)
WHERE sequence - before > 1;`
const FIND_TABLE = "SELECT name FROM sqlite_master WHERE type = 'table' AND name = 'records'"
const COLUMNS = [
  ...['time', 'node', 'name', 'address', 'version', 'level', 'event', 'epoch', 'sequence', 'sent'],
  ...['offset_ms', 'peer', 'group_name', 'text', 'fields'],
]

/** Whether a file is a database. */
export function isDatabase(path: string): boolean {
  if (!existsSync(path)) return false
  const octets = new Uint8Array(MAGIC.length)
  const file = openSync(path, 'r')
  try {
    readSync(file, octets, 0, octets.length, 0)
  } catch {
    // The path is a folder.
    return false
  } finally {
    closeSync(file)
  }
  return Buffer.from(octets).toString('latin1') === MAGIC
}

/** Whether a writer left records in a separate file beside the database. */
function hasChanges(path: string): boolean {
  return (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0
}

/** Whether SQLite failed because it could not create its files. */
function needsFiles(error: unknown): boolean {
  const { errcode = 0 } = ((error as Error).cause ?? {}) as { readonly errcode?: number }
  return UNWRITABLE.includes(errcode & 0xff)
}

/** A database in a file. */
export class LogDatabase {
  readonly #database: Database
  readonly #insert: Statement
  /** For version 1, the number of records of a node and level with the same time. */
  readonly #alike = new Recent<string, { time: number; count: number }>(ALIKE_MAX)
  #closed: (() => void) | undefined
  #unreadableCount = 0

  private constructor(database: Database) {
    this.#database = database
    const marks = COLUMNS.map(() => '?').join(', ')
    this.#insert = database.prepare(
      `INSERT OR IGNORE INTO records (${COLUMNS.join(', ')}) VALUES (${marks})`,
    )
  }

  /**
   * Opens a database to add records, and creates it if it does not exist.
   * @throws UsageError if this Node.js has no SQLite, or the file is not a database of logs.
   */
  static open(path: string): Promise<LogDatabase> {
    return LogDatabase.#open(path, SCHEMA)
  }

  /** Opens a database to read it without changing it. @throws UsageError as open() does. */
  static async read(path: string): Promise<LogDatabase> {
    try {
      return await LogDatabase.#open(path, undefined)
    } catch (error) {
      if (!needsFiles(error)) throw error
    }
    // SQLite creates files beside a database that it reads, unless the database is immutable. An immutable one lacks the latest
    // records that a writer left in such a file, and Node.js 22.13 cannot open one. A copy works in both cases.
    const real = realpathSync(path)
    if (hasChanges(real)) return LogDatabase.#readCopy(real)
    const url = pathToFileURL(real)
    url.searchParams.set('immutable', '1')
    return LogDatabase.#open(url, undefined).catch(() => LogDatabase.#readCopy(real))
  }

  static async #readCopy(path: string): Promise<LogDatabase> {
    let folder: string | undefined
    const remove = () => folder !== undefined && rmSync(folder, { recursive: true, force: true })
    try {
      folder = mkdtempSync(join(tmpdir(), 'lyre-log-'))
      const copy = join(folder, 'logs.db')
      copyFileSync(path, copy)
      if (hasChanges(path)) copyFileSync(`${path}-wal`, `${copy}-wal`)
      const database = await LogDatabase.#open(copy, undefined, path)
      // Only Windows cannot delete open files. Elsewhere nothing remains even if the process is killed.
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

  static async #open(
    path: string | URL,
    schema: string | undefined,
    name = String(path),
  ): Promise<LogDatabase> {
    const { DatabaseSync } = sqlite()
    let database: Database | undefined
    try {
      database = new DatabaseSync(path, { readOnly: schema === undefined })
      database.exec(PATIENCE)
      if (schema !== undefined) database.exec(schema)
      const [table] = database.prepare(FIND_TABLE).all()
      if (table === undefined) throw new Error('it has no table named records')
      return new LogDatabase(database)
    } catch (cause) {
      database?.close()
      throw new UsageError(`cannot use ${name} as a database: ${(cause as Error).message}`, {
        cause,
      })
    }
  }

  /** Adds records, and ignores lines about gaps. @returns the number of new records. */
  add(lines: readonly LogLine[]): number {
    let added = 0
    this.#database.exec('BEGIN IMMEDIATE')
    try {
      for (const line of lines) {
        if (line.event !== 'record') continue
        added += Number(this.#insert.run(...this.#valuesOf(line)).changes)
      }
      this.#database.exec('COMMIT')
    } catch (error) {
      this.#undo()
      throw error
    }
    return added
  }

  /** The number of records. */
  get count(): number {
    const [row] = this.#database.prepare('SELECT count(*) AS count FROM records').all()
    const { count } = row ?? {}
    return Number(count)
  }

  /** How many rows lines() has skipped, because they are no records. */
  get unreadableCount(): number {
    return this.#unreadableCount
  }

  /** All records in the order of their time, in batches. */
  *lines(): Generator<LogLine[], void> {
    // Another program may have written a row. A value that is too long is not even read.
    const columns = COLUMNS.map(
      (name) => `iif(length(${name}) > ${LINE_BYTES_MAX}, x'', ${name}) AS ${name}`,
    )
    const page = this.#database.prepare(
      `SELECT id, ${columns.join(', ')} FROM records WHERE (records.time, id) > (?, ?)
       ORDER BY records.time, id LIMIT ${PAGE_COUNT}`,
    )
    let place: readonly [Value, Value] = [Number.MIN_SAFE_INTEGER, 0]
    for (;;) {
      const rows = page.all(...place)
      const { time, id } = rows.at(-1) ?? {}
      if (time === undefined || id === undefined) return
      place = [time, id]
      const lines = rows.map(lineOf).filter(isLine)
      this.#unreadableCount += rows.length - lines.length
      yield lines
    }
  }

  close(): void {
    this.#database.close()
    this.#closed?.()
  }

  /** On a full disk, SQLite has undone the transaction already. */
  #undo(): void {
    try {
      this.#database.exec('ROLLBACK')
    } catch {}
  }

  #valuesOf({ time, offsetMs, node, record }: RecordLine): Value[] {
    const { version, level, event, peer = null, group = null, text, fields } = record
    const id = node.uuid ?? `${node.hash}@${node.address}`
    const { epoch, sequence } = version === 2 ? record : this.#count(`${id} ${level}`, record.time)
    return [
      ...[time, id, node.name, node.address, version, level, event, epoch ?? 0, sequence ?? 0],
      ...[record.time, offsetMs, peer, group, text],
      fields === undefined ? null : JSON.stringify(fields),
    ]
  }

  /** Records of version 1 have no numbers, so they are counted for each time. */
  #count(key: string, time: number): { readonly epoch: number; readonly sequence: number } {
    let alike = this.#alike.get(key)
    if (alike?.time !== time) {
      alike = { time, count: 0 }
      this.#alike.set(key, alike)
    }
    return { epoch: time, sequence: ++alike.count }
  }
}

/** Hides the warning of some Node.js versions that SQLite is experimental. Users of the command need not know that. */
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

function lineOf(row: Readonly<Record<string, Value>>): unknown {
  const { time, node, name, address, version, level, event, epoch, sequence, sent } = row
  const { offset_ms: offsetMs, peer, group_name: group, text, fields } = row
  const [hash = ''] = String(node).split('@')
  const who = version === 2 ? { uuid: String(node) } : { hash: Number(hash) }
  return {
    event: 'record',
    time: Number(time),
    offsetMs: Number(offsetMs),
    node: { ...who, name: String(name), address: String(address) },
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
