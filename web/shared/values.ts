// How the table of values and their history travel to a tab. Times are on the clock of
// `ViewModel.now`.

/** How a node wants a number to be shown. */
export interface Format {
  readonly unit?: string | undefined
  /** How many digits follow the point. */
  readonly decimals?: number | undefined
}

/**
 * Whether a string is a decimal number, as devices write it. A string with a leading zero, such as
 * `007`, is a code and no number.
 */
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
  /**
   * The length of the value's own key within `key`, before the field path. Needed because keys can
   * contain dots too.
   */
  readonly keyLength: number
  /** The title in the metadata of its validator. */
  readonly title?: string | undefined
  /** Its place in the declaration of the node's validators. Missing if it has no validator. */
  readonly place?: number | undefined
  /** Its validator takes only multiples of this. */
  readonly step?: number | undefined
  readonly text: string
  /** Whether the value is a number, and not a string or a boolean that stands for one. */
  readonly isNumber?: true | undefined
  /** Whether the value is `null`, and not that string. */
  readonly isNull?: true | undefined
  /** Whether the value is a secret. Its text is then a mask, and it has no number and no line. */
  readonly isSecret?: true | undefined
  /** What staff call the value, such as `Off` or the title of its option. */
  readonly wording?: string | undefined
  /** Missing if the present value is no number. */
  readonly number?: number | undefined
  /**
   * The revision of its line, which grows when the past of the line changes. Missing if there is
   * nothing to plot.
   */
  readonly line?: number | undefined
  readonly setAt: number
}

/**
 * How far a tab's copy of the table is synced. The server scans the rows in id order, in repeated
 * passes, and sends the changed ones.
 */
export interface TableCursor {
  /** The tab has all changes up to this version. */
  readonly version: number
  /** The version at which the present pass began. */
  readonly passVersion: number
  /** The pass goes on with this row. 0: a new pass begins. */
  readonly nextId: number
  /** How many row removals the tab has received. */
  readonly removals: number
}

/** The cursor of a tab that has no rows. */
export const TABLE_START: TableCursor = { version: 0, passVersion: 0, nextId: 0, removals: 0 }

/** What has changed since a cursor. */
export interface TableChanges {
  /**
   * If true, the tab must discard its rows before it applies these changes, as when it was away too
   * long.
   */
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

/**
 * Asks for the history of a row, from step `first` until step `last` or now. Step n begins at n
 * times `stepMs`.
 */
export type LineQuery = readonly [row: number, stepMs: number, first: number, last?: number]

/**
 * Part of a plot line. `numbers` has two per step: the minimum and the maximum, in the order they
 * occurred. Null: there was no value.
 */
export type LinePart = readonly [
  row: number,
  stepMs: number,
  first: number,
  numbers: readonly (number | null)[],
  units: readonly UnitRun[],
]

/** The numbers of a line have this unit from this step on. The second of a step is half a step. */
export type UnitRun = readonly [step: number, unit: string]

/** The value of the command `points`, which asks for the history of a row as the server has it. */
export interface PointsQuery {
  readonly row: number
  readonly fromAt: number
  readonly toAt: number
}

/**
 * A number holds until the next point. Null begins a gap. A thinned point lies in a part of the
 * history from which the server has dropped others.
 */
export type Point = readonly [at: number, number: number | null, unit?: string, isThinned?: true]
