// Reads the server-sent events of a browser, and passes each line to its tab. It uses fetch(),
// because EventSource cannot send a token.

import {
  BEAT_MS,
  EVENTS_PATH,
  SERVER_HEADER,
  type StreamData,
  TOKEN_HEADER,
} from '../shared/tab-protocol.ts'

/**
 * Data of the server, or a notice that the stream has broken. `refusal` is set if another attempt
 * is useless.
 */
export type StreamMessage = StreamData | { readonly refusal: string | undefined }
/** Receives each StreamMessage as JSON, which a worker can forward unchanged. */
export type StreamListener = (json: string) => void

/** A stream without bytes for this time is dead, even if there was no error. */
export const SILENCE_MS = 5 * BEAT_MS

/** Keeps one stream open while it has listeners. */
export class EventReader {
  readonly #url: URL
  readonly #token: string
  readonly #listeners = new Map<string, StreamListener>()
  #lastBeat: string | undefined
  #reading: AbortController | undefined

  /** @param root the root of the server. */
  constructor(root: URL, token: string) {
    this.#url = new URL(`.${EVENTS_PATH}`, root)
    this.#token = token
  }

  /** @returns a function that unsubscribes. */
  listen(tab: string, listener: StreamListener): () => void {
    this.#listeners.set(tab, listener)
    if (this.#reading === undefined) void this.#run()
    else queueMicrotask(() => this.#lastBeat && listener(this.#lastBeat))
    return () => {
      if (this.#listeners.get(tab) === listener) this.#listeners.delete(tab)
    }
  }

  async #run(): Promise<void> {
    while (this.#listeners.size > 0) {
      this.#reading = new AbortController()
      const refusal = await this.#read(this.#reading).catch(() => undefined)
      this.#lastBeat = undefined
      this.#pass(JSON.stringify({ refusal }))
      await new Promise((resolve) => setTimeout(resolve, BEAT_MS / 2))
    }
    this.#reading = undefined
  }

  /** @returns why the server refuses, if it does. */
  async #read(reading: AbortController): Promise<string | undefined> {
    const abort = (): void => reading.abort()
    let timer = setTimeout(abort, SILENCE_MS)
    try {
      const headers = { [TOKEN_HEADER]: this.#token }
      const response = await fetch(this.#url, {
        headers,
        signal: reading.signal,
        cache: 'no-store',
      })
      if (!response.headers.has(SERVER_HEADER)) return undefined
      if (response.status === 401 || response.status === 403) return await response.text()

      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
      let rest = ''
      while (this.#listeners.size > 0) {
        const { done, value } = await reader.read()
        if (done) break
        clearTimeout(timer)
        timer = setTimeout(abort, SILENCE_MS)

        const lines = value.split('\n')
        lines[0] = rest + lines[0]
        rest = lines.pop() ?? ''
        for (const line of lines) if (line.startsWith('data:')) this.#pass(line.slice(5))
      }
      return undefined
    } finally {
      clearTimeout(timer)
      abort()
    }
  }

  #pass(json: string): void {
    const message: StreamMessage = JSON.parse(json)
    if ('stream' in message) this.#lastBeat = json
    if ('tab' in message) this.#listeners.get(message.tab)?.(json)
    else for (const listener of this.#listeners.values()) listener(json)
  }
}
