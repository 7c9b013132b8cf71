// Line-based standard input and output. On a terminal, the prompt and the text being typed stay
// below the printed lines.

import { emitKeypressEvents } from 'node:readline'
import type { ReadStream, WriteStream } from 'node:tty'
import { withMore } from '../../protocol/base/short-lists.ts'
import { UsageError } from '../../src/index.ts'
import type { LongJson } from '../../src/json-lines/json-writer.ts'
import { readLines } from '../../src/json-lines/line-reader.ts'
import type { ColourDepth } from './colours.ts'
import { control, visible } from './control-characters.ts'
import { JsonOutput } from './json-output.ts'
import { type Action, type Completion, Editor, type Key } from './line-editor.ts'
import type { Output } from './output.ts'
import { breakRows, textWidth, wrapLine } from './text-width.ts'

/** Callbacks for input, which is either typed by a person or piped by a program. */
export interface TerminalHandlers {
  /**
   * A line was entered. A pasted line can contain line feeds.
   * @returns a promise if reading the next line of piped input has to wait.
   */
  line(line: string): Promise<void> | undefined
  /** A person has pressed a key on an empty line. */
  typing?(): void
  /** A line of piped input could not be read. */
  unreadable?(why: string): void
  /**
   * There are no further lines: the input ended, Ctrl-C or Ctrl-D was pressed, or the terminal or
   * the reader has gone away.
   */
  end(): void
  /** Finds candidates for Tab. */
  complete?(before: string): Completion
  /** Alt and a digit or `a` was pressed. */
  shortcut?(key: string): void
  /** Reports a problem with the typed text to the person. */
  notice?(line: string): void
}

/** A prompt without and with escape sequences. */
export interface Prompt {
  readonly plain: string
  readonly styled: string
}

const CLEAR_DOWN = '\x1b[J'
const PASTE_ON = control('\x1b[?2004h')
const PASTE_OFF = control('\x1b[?2004l')
/**
 * The input area takes at most this many rows, and at most half the screen. For longer text, it
 * shows the part around the cursor.
 */
const INPUT_ROWS_MAX = 8
/**
 * Printed lines are batched until the next event loop iteration, or until they have this many
 * characters.
 */
const PENDING_LENGTH_MAX = 65_536
/** Limit for a line of piped input. Several copies of such a line still fit into a small heap. */
const LINE_BYTES_MAX = 16_777_216
/** A pause between two keys that is longer than this means that a paste has ended. */
const PASTE_PAUSE_MS = 500
/** How many candidates are listed; the others are counted. */
const CANDIDATES_MAX = 60
/**
 * Wrapped rows are indented past the timestamp, so that no part of a message can look like a new
 * line.
 */
const INDENT = 6

/** Whether input and output are terminals that can move the cursor. A `dumb` terminal cannot. */
export function isInteractive(): boolean {
  const { stdin, stdout, env } = process
  const { TERM } = env
  return stdin.isTTY === true && stdout.isTTY === true && TERM !== 'dumb'
}

/** Whether colours are wanted. */
export function isColoured(): boolean {
  return colourDepth() > 1
}

/** Which colours are wanted and available: https://no-color.org. */
export function colourDepth(): ColourDepth {
  const { NO_COLOR, TERM } = process.env
  if (process.stdout.isTTY !== true || NO_COLOR || TERM === 'dumb') return 1
  const depth = process.stdout.getColorDepth()
  return depth >= 8 ? 8 : depth >= 4 ? 4 : 1
}

/**
 * Line-based standard input and output. Create only one instance, because these streams belong to
 * the whole process.
 */
export class Terminal {
  readonly #output: JsonOutput
  readonly #screen: Screen | undefined

  /**
   * @param options `interactive` needs a terminal at both ends; `history` is what was typed before,
   *   oldest first.
   */
  constructor(
    handlers: TerminalHandlers,
    options: { readonly interactive?: boolean; readonly history?: readonly string[] } = {},
  ) {
    const { interactive = isInteractive(), history = [] } = options
    this.#output = new JsonOutput(process.stdout, () => handlers.end())
    if (interactive) {
      this.#screen = new Screen(this.#output, handlers, history)
      return
    }
    void this.#read(handlers)
  }

  /** Reads piped input until it ends or cannot be read. */
  async #read(handlers: TerminalHandlers): Promise<void> {
    const batches = readLines(process.stdin, LINE_BYTES_MAX)
    const next = () =>
      batches.next().catch((error: unknown) => {
        if (error instanceof UsageError) handlers.unreadable?.(error.message)
        return undefined
      })
    for (let batch = await next(); batch !== undefined && !batch.done; batch = await next()) {
      for (const line of batch.value) {
        if (typeof line === 'string') await handlers.line(line)
        else handlers.unreadable?.(line.message)
        await this.ready()
      }
    }
    handlers.end()
  }

  /** Whether the terminal is interactive, and so shows a prompt. */
  get interactive(): boolean {
    return this.#screen !== undefined
  }

  /** Sets the prompt. Does nothing unless interactive. */
  prompt(prompt: Prompt): void {
    this.#screen?.prompt(prompt)
  }

  /** Writes lines above the prompt. */
  print(lines: string): void {
    if (this.#screen === undefined) this.#output.write(`${lines}\n`)
    else this.#screen.print(lines)
  }

  /** Writes a long line of JSON for a program, as fast as it is read. */
  printLong(line: LongJson): void {
    this.#output.write(line)
  }

  /** Rings the bell. Does nothing unless interactive. */
  ring(): void {
    if (this.interactive) this.#output.write(control('\x07'))
  }

  /** Clears the screen. Does nothing unless interactive. */
  clear(): void {
    this.#screen?.clear()
  }

  /** Resolves when everything is written. Undefined if it already is. */
  ready(): Promise<void> | undefined {
    return this.#output.ready()
  }

  /** Whether the reader of the output has gone away. */
  get broken(): boolean {
    return this.#output.broken
  }

  /** Stops reading and removes the prompt. print() still works. */
  close(): void {
    if (this.#screen === undefined) process.stdin.destroy()
    else this.#screen.close()
  }
}

/** The last drawing: the widths of the rows from the prompt on, and the position of the cursor. */
interface Drawn {
  readonly widths: readonly number[]
  readonly row: number
  readonly column: number
}

/**
 * Keeps the prompt and the typed text in the last rows, and prints above them. It redraws at most
 * once per event loop iteration.
 */
class Screen {
  readonly #input: ReadStream = process.stdin
  readonly #stdout: WriteStream = process.stdout
  readonly #output: Output
  readonly #handlers: TerminalHandlers
  readonly #editor: Editor
  readonly #key = (text: string | undefined, key: Key) => this.#handleKey(text, key)
  readonly #resize = () => this.#draw()
  readonly #continue = () => this.#resume()
  readonly #restore = () => this.#stdout.write(PASTE_OFF)
  #prompt: Prompt | undefined
  #drawn: Drawn | undefined
  #pending = ''
  /**
   * Counts characters rejected by a full line. They are reported together, because without
   * bracketed paste each arrives as its own key.
   */
  #leftOutCount = 0
  #leftOutTimer: NodeJS.Timeout | undefined
  #keyAt = 0
  #scheduled = false
  #closed = false

  constructor(output: Output, handlers: TerminalHandlers, history: readonly string[]) {
    this.#output = output
    this.#handlers = handlers
    const complete = handlers.complete?.bind(handlers)
    this.#editor = new Editor({ history, ...(complete === undefined ? {} : { complete }) })
    const end = () => handlers.end()
    // Reading a closed terminal gives an error event.
    for (const event of ['end', 'close', 'error']) this.#input.on(event, end)
    emitKeypressEvents(this.#input)
    this.#input.on('keypress', this.#key)
    this.#stdout.on('resize', this.#resize)
    process.on('SIGCONT', this.#continue)
    // Turn off bracketed pastes at the end, because the next program may not support them.
    process.on('exit', this.#restore)
    this.#input.setRawMode(true)
    this.#input.resume()
    this.#output.write(PASTE_ON)
  }

  prompt(prompt: Prompt): void {
    this.#prompt = prompt
    this.#schedule()
  }

  print(lines: string): void {
    const columns = Math.max(4 * INDENT, this.#columns - 1)
    const rows = lines.split('\n').map((line) => wrapLine(line, { columns, indent: INDENT }))
    this.#pending += `${rows.join('\n')}\n`
    if (this.#closed || this.#pending.length > PENDING_LENGTH_MAX) this.#draw()
    else this.#schedule()
  }

  close(): void {
    if (this.#closed) return
    this.#reportLeftOut()
    this.#prompt = undefined
    this.#draw()
    this.#closed = true
    this.#input.off('keypress', this.#key)
    this.#stdout.off('resize', this.#resize)
    process.off('SIGCONT', this.#continue)
    process.off('exit', this.#restore)
    this.#output.write(PASTE_OFF)
    this.#input.setRawMode(false)
    this.#input.pause()
  }

  #handleKey(text: string | undefined, key: Key): void {
    if (this.#closed) return
    const now = performance.now()
    if (key.ctrl && key.name === 'c' && now - this.#keyAt > PASTE_PAUSE_MS) this.#editor.endPaste()
    this.#keyAt = now
    if (this.#editor.text === '') this.#handlers.typing?.()
    const action = this.#editor.handleKey(text, key)
    // Skip the redraw for a key that was rejected because the line is full. The end of a paste
    // still needs one.
    if (action?.type !== 'full' || text === undefined) this.#schedule()
    if (action !== undefined) this.#handleAction(action)
  }

  #handleAction(action: Action): void {
    const handlers = this.#handlers
    if (action.type === 'line') void handlers.line(action.line)
    else if (action.type === 'end') handlers.end()
    else if (action.type === 'cancel' && !action.cleared) handlers.end()
    else if (action.type === 'cancel') handlers.notice?.('press Ctrl-C again to leave')
    else if (action.type === 'candidates') this.#list(action.candidates)
    else if (action.type === 'shortcut') handlers.shortcut?.(action.key)
    else if (action.type === 'suspend') this.#suspend()
    else if (action.type === 'redraw') this.clear()
    else if (action.type === 'full') {
      this.#leftOutCount += action.count
      this.#leftOutTimer ??= setTimeout(() => this.#reportLeftOut(), PASTE_PAUSE_MS)
    }
  }

  #reportLeftOut(): void {
    clearTimeout(this.#leftOutTimer)
    this.#leftOutTimer = undefined
    if (this.#leftOutCount === 0) return
    this.#schedule()
    const count = this.#leftOutCount === 1 ? 'character is' : `${this.#leftOutCount} characters are`
    this.#leftOutCount = 0
    this.#handlers.notice?.(`the message is full: the last ${count} left out`)
  }

  /** Clears the screen and draws the prompt at its top. */
  clear(): void {
    this.#output.write(control('\x1b[2J\x1b[H'))
    this.#drawn = undefined
    this.#schedule()
  }

  /** Candidates in columns, as shells show them. */
  #list(candidates: readonly string[]): void {
    const shown = candidates.slice(0, CANDIDATES_MAX).map(visible)
    const width = Math.max(...shown.map(textWidth)) + 2
    const count = Math.max(1, Math.floor(this.#columns / width))
    const rows: string[] = []
    for (let index = 0; index < shown.length; index += count) {
      const row = shown.slice(index, index + count)
      rows.push(
        row
          .map((word) => word + ' '.repeat(width - textWidth(word)))
          .join('')
          .trimEnd(),
      )
    }
    this.print(withMore(rows, candidates.length - shown.length).join('\n'))
  }

  #suspend(): void {
    this.#output.write(this.#eraseDrawn() + PASTE_OFF)
    this.#drawn = undefined
    this.#input.setRawMode(false)
    try {
      // Stop the whole process group, which includes npm and npx: the shell gets the terminal back
      // only when all of it has stopped.
      process.kill(0, 'SIGTSTP')
    } catch {
      // Windows has no such signal.
    }
    // This line is reached after `fg`, or at once if no shell can continue the process.
    this.#resume()
  }

  /** Sets the modes of the terminal again, because another program may have changed them. */
  #resume(): void {
    this.#input.setRawMode(false)
    this.#input.setRawMode(true)
    this.#output.write(PASTE_ON)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#scheduled || this.#closed) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      if (!this.#closed) this.#draw()
    })
  }

  #draw(): void {
    const above = this.#eraseDrawn() + this.#pending
    this.#pending = ''
    this.#drawn = undefined
    this.#output.write(above + (this.#prompt === undefined ? '' : this.#drawInput(this.#prompt)))
  }

  get #columns(): number {
    return this.#stdout.columns || 80
  }

  /** Erases the prompt and the typed text. The cursor is then at the beginning of the prompt. */
  #eraseDrawn(): string {
    if (this.#drawn === undefined) return ''
    const { widths, row, column } = this.#drawn
    const columns = this.#columns
    // If the window became narrower, one drawn row may now wrap over several rows.
    const taken = (width: number) => (reflows() ? Math.max(1, Math.ceil(width / columns)) : 1)
    const above = widths.slice(0, row).reduce((sum, width) => sum + taken(width), 0)
    const within = reflows() ? Math.floor(column / columns) : 0
    const up = above + within
    return control(`${up === 0 ? '' : `\x1b[${up}A`}\r${CLEAR_DOWN}`)
  }

  #drawInput(prompt: Prompt): string {
    // The last column stays free, because terminals disagree about the width of some emoji.
    const columns = Math.max(2, this.#columns - 1)
    const { text, cursor, search } = this.#editor
    const { plain, styled } = search === undefined ? prompt : searchPrompt(search)
    const typed = visible(plain + text)
    const { rows, row, column } = breakRows(typed, { columns, cursor: plain.length + cursor })
    const half = Math.floor((this.#stdout.rows || 24) / 2)
    const count = Math.max(1, Math.min(INPUT_ROWS_MAX, half))
    const first = Math.max(0, Math.min(row - Math.floor(count / 2), rows.length - count))
    const shown = rows.slice(first, first + count)
    const lines = shown.map((shownRow) => shownRow.text)
    const [top = ''] = lines
    if (first === 0 && top.startsWith(plain)) lines[0] = styled + top.slice(plain.length)
    this.#drawn = { widths: shown.map(({ width }) => width), row: row - first, column }
    const up = shown.length - 1 - this.#drawn.row
    const right = column === 0 ? '' : `\x1b[${column}C`
    return lines.join('\n') + control(`${up === 0 ? '' : `\x1b[${up}A`}\r${right}`)
  }
}

function searchPrompt({ wanted, found }: NonNullable<Editor['search']>): Prompt {
  const isMissing = wanted !== '' && found === undefined
  const plain = `search${isMissing ? ', not found' : ''}: ${wanted} | `
  return { plain, styled: plain }
}

/**
 * Whether a row that is wider than the window continues in the next one. xterm and GNU screen cut
 * it instead.
 */
function reflows(): boolean {
  const { TMUX, XTERM_VERSION, STY } = process.env
  return TMUX !== undefined || (XTERM_VERSION === undefined && STY === undefined)
}
