// A line editor with Emacs key bindings, as in bash. It does no I/O: keys go in, and a text with a
// cursor comes out. Line feeds in the text come from a paste or Alt-Enter, and do not end the
// message.

import { HistorySearch } from './history-search.ts'
import { graphemes } from './text-width.ts'

/** The longest line, in characters. A chat shows no more of one message. */
export const TEXT_LENGTH_MAX = 10_000
/** How many lines the history keeps. */
export const HISTORY_LINES_MAX = 1_000
const UNDO_COUNT_MAX = 200

/** A key, as node:readline reports it. */
export interface Key {
  readonly name?: string | undefined
  readonly ctrl?: boolean | undefined
  readonly meta?: boolean | undefined
  readonly sequence?: string | undefined
}

/** Candidates that can replace the text from `start` to the cursor. */
export interface Completion {
  readonly start: number
  readonly candidates: readonly string[]
  /** Appended to the completion if there is exactly one candidate. */
  readonly suffix: string
}

/** A task for the terminal after a key. */
export type Action =
  | { readonly type: 'line'; readonly line: string }
  /** Tab, with more than one candidate. */
  | { readonly type: 'candidates'; readonly candidates: readonly string[] }
  /** The text is too long: `count` characters were left out. */
  | { readonly type: 'full'; readonly count: number }
  /** Ctrl-C. `cleared` is false if nothing was typed. */
  | { readonly type: 'cancel'; readonly cleared: boolean }
  /** Ctrl-D while nothing is typed; Ctrl-Z; Ctrl-L. */
  | { readonly type: 'end' | 'suspend' | 'redraw' }
  /** Alt and a digit or `a`. */
  | { readonly type: 'shortcut'; readonly key: string }

interface State {
  readonly text: string
  readonly cursor: number
}

/** A paste that has not ended yet. */
interface Paste {
  /** The pasted text, truncated to the maximum line length. */
  text: string
  length: number
  /** How many line feeds are at its end. */
  feedCount: number
  isAfterReturn: boolean
}

export class Editor {
  readonly #complete: (before: string) => Completion
  /** The newest is last. */
  readonly #history: string[]
  #text = ''
  #cursor = 0
  #paste: Paste | undefined
  /** The line of the history that is shown. */
  #historyIndex: number
  /** The text before Up, Down or Ctrl-R replaced it. */
  #savedInput: State = { text: '', cursor: 0 }
  #killed = ''
  #undo: State[] = []
  /** Whether the last change was typing. Characters that are typed in a row are undone together. */
  #typing = false
  #search: HistorySearch | undefined

  /**
   * @param options `complete` finds candidates for the text before the cursor; `history` is oldest
   *   first.
   */
  constructor(
    options: {
      readonly complete?: (before: string) => Completion
      readonly history?: readonly string[]
    } = {},
  ) {
    this.#complete =
      options.complete ?? ((before) => ({ start: before.length, candidates: [], suffix: '' }))
    this.#history = [...(options.history ?? [])].slice(-HISTORY_LINES_MAX)
    this.#historyIndex = this.#history.length
  }

  get text(): string {
    return this.#text
  }

  /** The cursor position, as the index of the character to its right. */
  get cursor(): number {
    return this.#cursor
  }

  /** The search in the history, while there is one. The text is the line that was found. */
  get search(): Pick<HistorySearch, 'wanted' | 'found'> | undefined {
    return this.#search
  }

  /** Ends a paste whose end the terminal did not send. */
  endPaste(): void {
    if (this.#paste !== undefined) this.handleKey(undefined, { name: 'paste-end' })
  }

  /** @param text what the key types, if it types anything. */
  handleKey(text: string | undefined, key: Key): Action | undefined {
    if (key.name === 'paste-start') {
      this.#search = undefined
      this.#paste = { text: '', length: 0, feedCount: 0, isAfterReturn: false }
      return undefined
    }
    if (this.#paste !== undefined) return this.#handlePaste(this.#paste, text, key)
    if (this.#search !== undefined && this.#handleSearch(this.#search, text, key)) return undefined

    const typing = this.#typing
    this.#typing = false
    if (key.meta) return this.#handleMeta(key.name ?? '')
    if (key.ctrl) return this.#handleControl(key.name ?? '')

    switch (key.name) {
      case 'return':
      case 'enter':
        return this.#enter()
      case 'tab':
        return this.#tab()
      case 'backspace':
        return this.#replace(this.#before(), this.#cursor)
      case 'delete':
        return this.#replace(this.#cursor, this.#after())
      case 'left':
        return this.#move(this.#before())
      case 'right':
        return this.#move(this.#after())
      case 'home':
        return this.#move(0)
      case 'end':
        return this.#move(this.#text.length)
      case 'up':
        return this.#recall(-1)
      case 'down':
        return this.#recall(1)
    }

    if (key.sequence === '\x1f') return this.#revert()
    if (text === undefined || /\p{Cc}/u.test(text)) return undefined
    if (this.#text.length + text.length > TEXT_LENGTH_MAX) return { type: 'full', count: 1 }

    if (!typing || text === ' ') this.#remember()
    this.#put(this.#cursor, this.#cursor, text)
    this.#typing = true
    return undefined
  }

  /** @returns false if the key ends the search and keeps its usual meaning. */
  #handleSearch(search: HistorySearch, text: string | undefined, key: Key): boolean {
    const { name = '', ctrl = false, meta = false } = key
    const isTyped = !ctrl && !meta && text !== undefined && !/\p{Cc}/u.test(text)
    if (ctrl && name === 'r') search.older()
    else if (name === 'backspace') search.setQuery(search.wanted.slice(0, -1))
    else if (isTyped) search.setQuery(search.wanted + text)
    else {
      this.#search = undefined
      const isCancelled = name === 'escape' || (ctrl && (name === 'g' || name === 'c'))
      if (isCancelled) this.#show(this.#savedInput)
      return isCancelled
    }
    const line = search.found
    this.#show(line === undefined ? this.#savedInput : { text: line, cursor: line.length })
    return true
  }

  #show({ text, cursor }: State): void {
    this.#text = text
    this.#cursor = cursor
  }

  #handleControl(name: string): Action | undefined {
    switch (name) {
      case 'a':
        return this.#move(0)
      case 'e':
        return this.#move(this.#text.length)
      case 'b':
        return this.#move(this.#before())
      case 'f':
        return this.#move(this.#after())
      case 'left':
        return this.#move(this.#wordBefore())
      case 'right':
        return this.#move(this.#wordAfter())
      case 'p':
        return this.#recall(-1)
      case 'n':
        return this.#recall(1)

      case 'h':
        return this.#replace(this.#before(), this.#cursor)
      case 'w':
        return this.#kill(this.#wordBefore(/\S+/g), this.#cursor)
      case 'u':
        return this.#kill(0, this.#cursor)
      case 'k':
        return this.#kill(this.#cursor, this.#text.length)
      case 'y':
        return this.#insert(this.#killed)

      case 'd':
        if (this.#text === '') return { type: 'end' }
        return this.#replace(this.#cursor, this.#after())
      case 'c': {
        const cleared = this.#text !== ''
        this.#reset()
        return { type: 'cancel', cleared }
      }

      case 'r':
        this.#savedInput = { text: this.#text, cursor: this.#cursor }
        this.#historyIndex = this.#history.length
        this.#search = new HistorySearch(this.#history)
        return undefined

      case 'l':
        return { type: 'redraw' }
      case 'z':
        return { type: 'suspend' }
    }
    return undefined
  }

  #handleMeta(name: string): Action | undefined {
    switch (name) {
      case 'b':
      case 'left':
        return this.#move(this.#wordBefore())
      case 'f':
      case 'right':
        return this.#move(this.#wordAfter())
      case 'd':
        return this.#kill(this.#cursor, this.#wordAfter())
      case 'backspace':
        return this.#kill(this.#wordBefore(), this.#cursor)
      case 'return':
      case 'enter':
        return this.#insert('\n')
    }
    return /^[0-9a]$/.test(name) ? { type: 'shortcut', key: name } : undefined
  }

  /** Collects pasted text. Keys such as arrows type no text. */
  #handlePaste(paste: Paste, text: string | undefined, key: Key): Action | undefined {
    if (key.name === 'paste-end') {
      this.#paste = undefined
      const length = paste.length - paste.feedCount
      return this.#insert(paste.text.slice(0, length), length)
    }
    const isSameLineEnd = text === '\n' && paste.isAfterReturn
    paste.isAfterReturn = text === '\r'
    const typed = text === '\r' ? '\n' : text
    if (typed === undefined || isSameLineEnd || /[^\P{Cc}\n\t]/u.test(typed)) return undefined
    if (paste.length < TEXT_LENGTH_MAX) paste.text += typed
    paste.length += typed.length
    paste.feedCount = typed === '\n' ? paste.feedCount + 1 : 0
    return undefined
  }

  #enter(): Action {
    const line = this.#text
    this.#reset()
    if (line.trim() !== '' && this.#history.at(-1) !== line) this.#history.push(line)
    if (this.#history.length > HISTORY_LINES_MAX) this.#history.shift()
    this.#historyIndex = this.#history.length
    return { type: 'line', line }
  }

  #tab(): Action | undefined {
    const before = this.#text.slice(0, this.#cursor)
    const { start, candidates, suffix } = this.#complete(before)
    const [only, ...others] = candidates
    if (only === undefined) return undefined
    if (others.length === 0) {
      this.#replace(start, this.#cursor, only + suffix)
      return undefined
    }
    const common = commonBeginning(candidates)
    if (common.length > before.length - start) {
      this.#replace(start, this.#cursor, common)
      return undefined
    }
    return { type: 'candidates', candidates }
  }

  /** Shows the next older or newer line that begins with what was typed. */
  #recall(step: -1 | 1): undefined {
    const newest = this.#history.length
    if (this.#historyIndex === newest) this.#savedInput = { text: this.#text, cursor: this.#cursor }
    for (let index = this.#historyIndex + step; index >= 0 && index <= newest; index += step) {
      const entry = index === newest ? this.#savedInput.text : (this.#history[index] ?? '')
      if (index < newest && (!entry.startsWith(this.#savedInput.text) || entry === this.#text))
        continue
      this.#historyIndex = index
      this.#text = entry
      this.#cursor = entry.length
      return
    }
  }

  /** @param length the length of the whole text, if `text` was truncated. */
  #insert(text: string, length = text.length): Action | undefined {
    const freeLength = TEXT_LENGTH_MAX - this.#text.length
    // Do not cut a surrogate pair in half.
    const fitted =
      length <= freeLength ? text : text.slice(0, freeLength).replace(/[\ud800-\udbff]$/, '')
    this.#replace(this.#cursor, this.#cursor, fitted)
    const count = length - fitted.length
    return count === 0 ? undefined : { type: 'full', count }
  }

  #kill(start: number, end: number): undefined {
    if (end > start) this.#killed = this.#text.slice(start, end)
    this.#replace(start, end)
  }

  #replace(start: number, end: number, text = ''): undefined {
    if (start === end && text === '') return
    this.#remember()
    this.#put(start, end, text)
  }

  #put(start: number, end: number, text: string): void {
    this.#text = this.#text.slice(0, start) + text + this.#text.slice(end)
    this.#cursor = start + text.length
  }

  #remember(): void {
    this.#undo.push({ text: this.#text, cursor: this.#cursor })
    if (this.#undo.length > UNDO_COUNT_MAX) this.#undo.shift()
  }

  #revert(): undefined {
    const state = this.#undo.pop()
    if (state !== undefined) this.#show(state)
  }

  #reset(): void {
    this.#text = ''
    this.#cursor = 0
    this.#undo = []
    this.#historyIndex = this.#history.length
  }

  #move(to: number): undefined {
    this.#cursor = to
  }

  #before(): number {
    return graphemes(this.#text.slice(0, this.#cursor)).at(-1)?.index ?? 0
  }

  #after(): number {
    const [first] = graphemes(this.#text.slice(this.#cursor, this.#cursor + 100))
    return this.#cursor + (first?.text.length ?? 0)
  }

  #wordBefore(word = /[\p{L}\p{N}\p{M}_]+/gu): number {
    return [...this.#text.slice(0, this.#cursor).matchAll(word)].at(-1)?.index ?? 0
  }

  #wordAfter(): number {
    const after = this.#text.slice(this.#cursor)
    const [skipped = ''] = /^[^\p{L}\p{N}\p{M}_]*[\p{L}\p{N}\p{M}_]*/u.exec(after) ?? []
    return this.#cursor + skipped.length
  }
}

/** The common beginning of all candidates, in the spelling of the first. Case is ignored. */
function commonBeginning(candidates: readonly string[]): string {
  const [first = '', ...others] = candidates
  let length = first.length
  for (const other of others) {
    while (!other.toLowerCase().startsWith(first.slice(0, length).toLowerCase())) length--
  }
  return first.slice(0, length)
}
