// Chooses the rows of a database that a query has to read. These are the records that it may show,
// and those from which gaps, restarts and the names of nodes follow. The other rows stay in SQLite.

import { JSON_DEPTH_MAX } from '../../protocol/base/json-size.ts'
import { LINE_BYTES_MAX, NAME_LENGTH_MAX } from './archive.ts'
import { type Range, Ranges } from './range-set.ts'
import { conditionOf, SELECTED_TRACKS_MAX, type Selection } from './selection.ts'
import type { Database, Row, Value } from './sqlite.ts'

/** Sequence numbers that are saved, of one level in one run of a node. */
export interface SavedRange {
  readonly uuid: string
  readonly epoch: number
  readonly level: string
  readonly range: Range
}

/** Sequence numbers per query. */
const PAGE_COUNT = 16_384
/** The range of a Date. */
const INTEGER_MAX = 8.64e15

// Operators cost less than typeof(). A remainder is an integer, and all texts sort before a blob.
const isInteger = (column: string): string => `${column} % ${INTEGER_MAX} IS ${column}`
const isText = (column: string, bytesMax = NAME_LENGTH_MAX): string =>
  `(${column} < x'' AND octet_length(${column}) <= ${bytesMax})`

/**
 * Whether a row is certainly a record, if the columns that it shares with its track are valid.
 * isLine() judges all other rows, so that a query also reports damage outside its selection.
 */
const isPlain = (row: string): string => `(${row}.version IS 2
  AND ${['time', 'sent', 'offset_ms', 'sequence'].map((name) => isInteger(`${row}.${name}`)).join(' AND ')}
  AND ${isText(`${row}.event`)} AND ${isText(`${row}.text`, LINE_BYTES_MAX)}
  AND (${row}.peer IS NULL OR ${isText(`${row}.peer`)})
  AND (${row}.fields IS NULL OR ${isText(`${row}.fields`, JSON_DEPTH_MAX)}
    AND ${row}.fields BETWEEN '{' AND '{~' AND json_valid(${row}.fields)))`

/** As a HAVING clause, the check of the uuid would run for each record. */
const FIND_ENDS = `
CREATE TEMP TABLE ends AS
SELECT node, epoch, level, min(sequence) AS low, max(sequence) AS high
FROM records GROUP BY node, epoch, level;
DELETE FROM ends WHERE length(node) != 32 OR node GLOB '*[^0-9a-f]*'`

const COUNT_TRACKS = `
SELECT (SELECT count(*) FROM ends)
  + (SELECT count(*) FROM (SELECT DISTINCT node, epoch, level FROM notices)) AS count`

/** The tracks whose first and last record can stand for the records between them. */
const FIND_TRACKS = `
CREATE TEMP TABLE tracks (
  node TEXT, epoch INTEGER, level TEXT, name TEXT, address TEXT, stable_id TEXT,
  first_time INTEGER, last_time INTEGER,
  PRIMARY KEY (node, epoch, level)
) WITHOUT ROWID;
INSERT INTO tracks
SELECT node, epoch, level, a.name, a.address, a.stable_id, a.time, z.time
FROM ends CROSS JOIN records a USING (node, epoch, level) CROSS JOIN records z USING (node, epoch, level)
WHERE a.sequence = low AND z.sequence = high AND ${isPlain('a')} AND ${isPlain('z')}
  AND (a.name, a.address, a.stable_id) IS (z.name, z.address, z.stable_id)
  AND ${isInteger('epoch')} AND ${['level', 'a.name', 'a.address'].map((name) => isText(name)).join(' AND ')}
  AND (a.stable_id IS NULL OR ${isText('a.stable_id')});
CREATE TEMP TABLE chosen (
  chosen_time, chosen_id INTEGER, is_usual INTEGER, PRIMARY KEY (chosen_time, chosen_id)
) WITHOUT ROWID`

const IS_USUAL = `(t.node IS NOT NULL AND ${isPlain('r')}
  AND (r.name, r.address, r.stable_id) IS (t.name, t.address, t.stable_id))`

const chooseWith = (condition: string): string => `
INSERT INTO chosen
SELECT r.time, r.id, ${IS_USUAL} IS TRUE
FROM records r NOT INDEXED LEFT JOIN tracks t USING (node, epoch, level)
WHERE ${IS_USUAL} IS NOT TRUE
  OR r.time <= first_time OR r.time >= last_time
  OR ${condition}`

/** If a node changes its name or its stable id, each of its records says which one holds. */
const CHOOSE_RENAMED = `
INSERT OR IGNORE INTO chosen
SELECT time, id, 1 FROM records WHERE node IN (
  SELECT node FROM chosen CROSS JOIN records ON id = chosen_id GROUP BY node
  HAVING count(DISTINCT nullif(name, '')) > 1 OR count(DISTINCT stable_id) > 1
);
CREATE TEMP TABLE unusual (id INTEGER PRIMARY KEY);
INSERT INTO unusual SELECT chosen_id FROM chosen WHERE NOT is_usual`

const IN_TRACK = 'node = ? AND epoch = ? AND level = ?'

/** One JSON array is far cheaper than an object for each row. */
const LIST_SEQUENCES = `
SELECT json_group_array(sequence) AS list FROM (
  SELECT sequence FROM records WHERE ${IN_TRACK} AND sequence > ? AND id NOT IN unusual
  ORDER BY sequence LIMIT ${PAGE_COUNT}
)`

const CHOOSE_ONE = `
INSERT OR IGNORE INTO chosen SELECT time, id, 1 FROM records WHERE ${IN_TRACK} AND sequence = ?`

/**
 * Fills the temporary table `chosen` with the time and id of each row to read.
 * @param onSaved gets ranges of readable records, which include all rows that are not chosen.
 * @returns false if the whole database has to be read.
 * @throws the errors of SQLite.
 */
export function chooseRows(
  database: Database,
  selection: Selection,
  onSaved: (saved: SavedRange) => void,
): boolean {
  database.exec(FIND_ENDS)
  const [{ count } = {}] = database.prepare(COUNT_TRACKS).all()
  if (Number(count) >= SELECTED_TRACKS_MAX) return false

  database.exec(FIND_TRACKS)
  const { sql, values } = conditionOf(selection)
  database.prepare(chooseWith(sql)).run(...values)
  database.exec(CHOOSE_RENAMED)

  const listSequences = database.prepare(LIST_SEQUENCES)
  const chooseOne = database.prepare(CHOOSE_ONE)
  for (const row of database.prepare('SELECT node, epoch, level FROM tracks').all()) {
    const { node: uuid, epoch, level } = row as { node: string; epoch: number; level: string }
    const track: Value[] = [uuid, epoch, level]
    for (const range of rangesOf((after) => listSequences.all(...track, after))) {
      // The record after a hole reveals the gap.
      chooseOne.run(...track, range[0])
      onSaved({ uuid, epoch, level, range })
    }
  }
  return true
}

function* rangesOf(pageAfter: (sequence: number) => Row[]): Generator<Range, void> {
  let after: number | undefined = Number.MIN_SAFE_INTEGER
  while (after !== undefined) {
    const [{ list } = {}] = pageAfter(after)
    const sequences: number[] = JSON.parse(String(list))
    const ranges = new Ranges()
    for (const sequence of sequences) ranges.add([sequence, sequence + 1])
    yield* ranges.list()
    after = sequences[PAGE_COUNT - 1]
  }
}
