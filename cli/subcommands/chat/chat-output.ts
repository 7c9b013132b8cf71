// Shows the lines and the prompt of a chat, and stores the lines in their rooms and in the
// transcript. A terminal shows only the current room, with times. A program gets all rooms, as text
// or as JSON.

import { encodeLine, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import type { ChatContext } from './command-output.ts'
import { Transcript } from './transcript.ts'

/** Shows lines and the prompt. */
export type Display = Pick<Terminal, 'print' | 'printLong' | 'prompt' | 'ring' | 'clear'>

export interface OutputOptions {
  /** Whether the chat runs on a terminal, as opposed to being driven by a program. */
  readonly interactive: boolean
  readonly json: boolean
}

/** The room that stores a line. */
interface LinePlace {
  /** For a line that waits until its room is the current one. */
  readonly group?: string | undefined
  /** For a line that is printed at once, such as a whisper or our own topic. */
  readonly room?: string | undefined
}

interface PostedLine extends LinePlace {
  /** Whether a person wrote it. */
  readonly message?: boolean
  /** Whether it mentions our name. */
  readonly named?: boolean
  /** When it happened. Default: now. */
  readonly at?: number
}

/** Everything that one chat prints. */
export class ChatOutput {
  /** Undefined until the terminal is open. */
  display: Display | undefined
  /** Whether a command has failed, a file has not arrived, or events were dropped. */
  hasFailed = false
  readonly #chat: ChatContext
  readonly #options: OutputOptions
  #transcript: Transcript | undefined

  constructor(chat: ChatContext, options: OutputOptions) {
    this.#chat = chat
    this.#options = options
  }

  /** Shows a status line, as opposed to a message. */
  notice(line: string): void {
    if (this.#options.json) this.writeJson({ event: 'notice', time: Date.now(), text: line })
    else this.#print(this.#chat.formatter.notice(line), Date.now())
  }

  /** Shows why a command has failed. */
  refuse(line: string): void {
    this.hasFailed = true
    this.notice(line)
  }

  /** Shows a change that is not a node event, such as a new topic. */
  announce(line: string, place: LinePlace = {}): void {
    if (this.#options.json) this.notice(line)
    else this.post(this.#chat.formatter.notice(line), place)
  }

  /**
   * Stores a line in its room (by default the current room), and prints it if that room is the
   * current one.
   */
  post(text: string, about: PostedLine = {}): void {
    const { interactive, json } = this.#options
    const line = { at: about.at ?? Date.now(), text }
    const group = about.group ?? about.room ?? this.#chat.rooms.current
    const shown = !interactive || about.group === undefined
    const here = group === undefined || this.#chat.rooms.keep(group, line, { ...about, shown })
    this.#transcript?.add(text, line.at)
    if (json) return
    if (here) this.show(text, line.at)
    else this.updatePrompt()
  }

  /** Shows a message of our own to a person. */
  echo(text: string, group = this.#chat.rooms.current): void {
    const at = Date.now()
    if (group !== undefined) this.#chat.rooms.keep(group, { at, text }, { shown: true })
    this.#transcript?.add(text, at)
    if (this.#options.interactive) this.show(text, at)
  }

  /** Prints a line without storing it. */
  show(text: string, at: number): void {
    const { interactive } = this.#options
    this.display?.print(
      interactive ? this.#chat.formatter.timed(text, { at, now: Date.now() }) : text,
    )
  }

  writeJson(line: JsonLine): void {
    const json = encodeLine(line)
    if (typeof json === 'string') this.display?.print(json.trimEnd())
    else this.display?.printLong(json)
  }

  updatePrompt(): void {
    const { current } = this.#chat.rooms
    const label = current === undefined ? undefined : this.#chat.labelOf(current)
    const isAway = this.#chat.status.away !== undefined
    this.display?.prompt(this.#chat.formatter.prompt(label, this.#chat.rooms.list(), { isAway }))
  }

  /** Prints stored lines again, always with their times. */
  showHistory(lines: readonly { readonly at: number; readonly text: string }[]): void {
    const now = Date.now()
    for (const { at, text } of lines) {
      if (this.#options.json) this.notice(`${formatTime({ at, now })} ${text}`)
      else this.display?.print(this.#chat.formatter.timed(text, { at, now }))
    }
  }

  /** The file to which lines are appended, if there is one. */
  get transcriptPath(): string | undefined {
    return this.#transcript?.path
  }

  /** @throws UsageError if the file cannot be written. The former transcript then goes on. */
  openTranscript(path: string): void {
    const next = new Transcript(path, (message) => this.refuse(message))
    this.closeTranscript()
    this.#transcript = next
  }

  closeTranscript(): void {
    this.#transcript?.close()
    this.#transcript = undefined
  }

  #print(text: string, at: number): void {
    this.#transcript?.add(text, at)
    this.show(text, at)
  }
}
