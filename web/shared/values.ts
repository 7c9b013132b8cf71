// How the table of values and their history travel to a tab. Times are on the clock of `ViewModel.now`.

/** How a node wants a number to be shown. */
export interface Format {
  readonly unit?: string | undefined
  /** How many digits follow the point. */
  readonly decimals?: number | undefined
}

/** Whether a text is a number, as devices write it. With a leading zero, it is a code. */
export function isDecimal(text: string): boolean {
  return /^\s*[+-]?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?\s*$/i.test(text)
}

/** A value, or one field of an object. */
export interface ValueRow extends Format {
  readonly id: number
  /** The id of its node in the view model. */
  readonly node: string
  /** The key, and the path of the field: `climate.humidity`. */
  readonly key: string
  /** How much of `key` is the key of the value, which can have dots itself. */
  readonly keyLength: number
  readonly text: string
  /** Missing if the present value is no number. */
  readonly number?: number | undefined
  /** The revision of its line, which grows when the past of the line changes. Missing if there is nothing to plot. */
  readonly line?: number | undefined
  readonly setAt: number
}

/** How much of the table a tab has. The server goes through all rows by their ids, again and again, and sends those that changed. */
export interface TableCursor {
  /** The tab has all changes up to this version. */
  readonly version: number
  /** The version at which the present pass began. */
  readonly passVersion: number
  /** The pass goes on with this row. 0: a new pass begins. */
  readonly nextId: number
  /** How many removals the tab has. */
  readonly removals: number
}

/** The cursor of a tab that has no rows. */
export const TABLE_START: TableCursor = { version: 0, passVersion: 0, nextId: 0, removals: 0 }

/** What has changed since a cursor. */
export interface TableChanges {
  /** The tab was away for long, and has to forget its rows first. */
  readonly isReset: boolean
  readonly removed: readonly number[]
  readonly rows: readonly ValueRow[]
  readonly cursor: TableCursor
  /** Whether the server leaves out values, because there are too many. */
  readonly isFull: boolean
}

/** The most steps of a line. */
export const STEPS_MAX = 400
/** The most lines in one query. */
export const LINES_MAX = 1_024

/** Asks for the history of a row, from step `first` until step `last` or now. Step n begins at n times `stepMs`. */
export type LineQuery = readonly [row: number, stepMs: number, first: number, last?: number]

/** Two numbers for each step: its lowest and its highest, in the order of time. Null: there was no value. */
export type LinePart = readonly [
  row: number,
  stepMs: number,
  first: number,
  numbers: readonly (number | null)[],
]

/** The value of the command `points`, which asks for the history of a row as the server has it. */
export interface PointsQuery {
  readonly row: number
  readonly fromAt: number
  readonly toAt: number
}

/** A number holds until the next point. Null begins a gap. */
export type Point = readonly [at: number, number: number | null, unit?: string]
