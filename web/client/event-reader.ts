// Reads the server-sent events of a browser, and passes each line to its tab. It uses fetch(), because EventSource cannot send a token.

import {
  BEAT_MS,
  EVENTS_PATH,
  SERVER_HEADER,
  type StreamData,
  TOKEN_HEADER,
} from '../shared/exchange.ts'

/** Data of the server, or the news that the stream has broken. `refusal` is set if another attempt is useless. */
export type StreamNews = StreamData | { readonly refusal: string | undefined }
/** It gets the news as JSON, which a worker can pass on as it is. */
export type StreamListener = (json: string) => void

/** A stream without bytes for this time is dead, although no error says so. */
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

  /** @returns a function that ends the listening. */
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
    const news: StreamNews = JSON.parse(json)
    if ('stream' in news) this.#lastBeat = json
    if ('tab' in news) this.#listeners.get(news.tab)?.(json)
    else for (const listener of this.#listeners.values()) listener(json)
  }
}
