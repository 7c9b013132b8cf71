// A sheet is one of the files in figures/: the budgets of one part, and their margins.

/**
 * Measured values by the name of their figure. The last word of a name is its kind, as in
 * `whisper calls`. Less is always better.
 */
export type Figures = Readonly<Record<string, number>>

/** How far a figure may exceed its budget. The two fields add up. */
export interface Margin {
  readonly percent?: number
  /** In the unit of the figure. */
  readonly plus?: number
}

/** The budget of one figure. If it has fields of a margin, they replace those of its kind. */
export interface Entry extends Margin {
  readonly budget: number
  /** The value of a figure that is known to miss its budget. It must not get worse either. */
  readonly known?: number
}

export interface Sheet {
  /** The surroundings in which the figures repeat. Default: everywhere. */
  readonly holdsFor?: string
  /** By the kind of figure. */
  readonly margins: Readonly<Record<string, Margin>>
  readonly figures: Readonly<Record<string, Entry>>
}

export const SHEET_NAMES = ['cost', 'instructions', 'behaviour'] as const
export type SheetName = (typeof SHEET_NAMES)[number]

/** The path from the root of the checkout. */
export const pathOf = (name: SheetName): string => `tools/budgets/figures/${name}.json`

/** The margin of a figure around `value`, in the unit of the figure. */
export function marginOf(sheet: Sheet, name: string, value: number): number {
  const kind = name.slice(name.lastIndexOf(' ') + 1)
  const { percent = 0, plus = 0 } = { ...sheet.margins[kind], ...sheet.figures[name] }
  return (value * percent) / 100 + plus
}

/** The highest value that counts as no worse than `value`. */
export function limitOf(sheet: Sheet, name: string, value: number): number {
  return value + marginOf(sheet, name, value)
}

/** Writes one figure a line, so that a diff shows each change with its name. */
export function formatSheet(sheet: Sheet): string {
  const text = JSON.stringify(sheet, null, 2)
  return `${text.replace(/^ {4}".*\{\n[^{}]*\}/gm, (entry) => entry.replace(/\n */g, ' '))}\n`
}
