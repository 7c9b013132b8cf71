// The tables of a database of logs. Users write their own queries, so tables and columns are only
// ever added.

/** The initial schema, before UPGRADE. */
export const SCHEMA = `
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
CREATE INDEX IF NOT EXISTS records_by_time ON records (time, id);`

/**
 * The schema upgrade: adds stable ids, and the gaps and restarts that the collector has reported.
 * The view `gaps` lists, for each level, the sequence numbers that are known to exist but have no
 * record.
 */
export const UPGRADE = `
ALTER TABLE records ADD COLUMN stable_id TEXT;
CREATE TABLE notices (
  id INTEGER PRIMARY KEY,
  time INTEGER NOT NULL,
  node TEXT NOT NULL,
  name TEXT NOT NULL,
  address TEXT NOT NULL,
  stable_id TEXT,
  event TEXT NOT NULL,         -- gap or restart
  epoch INTEGER NOT NULL,
  level TEXT NOT NULL,         -- of a restart, empty
  sequence INTEGER NOT NULL,   -- of a restart, 0
  count INTEGER NOT NULL,      -- of a restart, 0; some of these records may have come later
  UNIQUE (node, epoch, level, sequence, count)
);
CREATE INDEX notices_by_time ON notices (time, id);
DROP VIEW IF EXISTS gaps;
CREATE VIEW gaps AS
WITH marks (node, epoch, level, at, known, saved, name, time) AS (
  SELECT node, epoch, level, sequence, 0, 1, name, time FROM records WHERE version = 2
  UNION ALL SELECT node, epoch, level, sequence + 1, 0, -1, NULL, NULL FROM records WHERE version = 2
  UNION ALL SELECT node, epoch, level, min(sequence), 1, 0, NULL, NULL FROM records WHERE version = 2 GROUP BY 1, 2, 3
  UNION ALL SELECT node, epoch, level, max(sequence), -1, 0, NULL, NULL FROM records WHERE version = 2 GROUP BY 1, 2, 3
  UNION ALL SELECT node, epoch, level, sequence, 1, 0, NULL, NULL FROM notices WHERE event = 'gap'
  UNION ALL SELECT node, epoch, level, sequence + count, -1, 0, name, time FROM notices WHERE event = 'gap'
), states AS (
  SELECT node, epoch, level, at, max(name) AS name, min(time) AS time,
    sum(sum(known)) OVER track > 0 AND sum(sum(saved)) OVER track = 0 AS lost
  FROM marks GROUP BY node, epoch, level, at
  WINDOW track AS (PARTITION BY node, epoch, level ORDER BY at)
), changes AS (
  SELECT * FROM (SELECT *, lag(lost, 1, 0) OVER (PARTITION BY node, epoch, level ORDER BY at) AS before FROM states)
  WHERE lost != before
)
SELECT node, name, level, epoch, sequence, at - sequence AS count, time
FROM (SELECT *, lag(at) OVER (PARTITION BY node, epoch, level ORDER BY at) AS sequence FROM changes)
WHERE NOT lost;`

/** The columns that both tables have, except `stable_id`. */
const SHARED = ['time', 'node', 'name', 'address', 'event', 'level', 'epoch', 'sequence']

/** The columns of each table, except `id` and `stable_id`. */
export const COLUMNS = {
  records: [...SHARED, 'version', 'sent', 'offset_ms', 'peer', 'group_name', 'text', 'fields'],
  notices: [...SHARED, 'count'],
} as const
