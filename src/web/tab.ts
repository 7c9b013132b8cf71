// One tab at the server. Its commands run once and its lines arrive once, whatever happens to the connections between.

import { type LyreOptions, UsageError } from '../index.ts'
import type { Guest } from './guest.ts'
import { errorToData } from './shared/data.ts'
import { BEAT_MS, type StreamData, type TabLine, type TabPost } from './shared/exchange.ts'
import type { PageFacts, Scene, SceneQuery } from './shared/scene.ts'

/** With more characters on their way to the tab, its node sleeps and its commands wait. */
const UNSEEN_LENGTH_MAX = 1_048_576
/** A tab that has missed a beat sleeps. */
const AWAKE_MS = 1.5 * BEAT_MS

/** What tabs can ask for. */
export interface TabServices {
  scene(query: SceneQuery): Scene & PageFacts
  createGuest(options: LyreOptions, send: (line: TabLine) => void): Guest
}

/** Writes to the event stream of a browser. */
export type EventWriter = (text: string) => void

/** Encodes a server-sent event. */
export function formatEvent(data: StreamData): string {
  return `data: ${JSON.stringify(data)}\n\n`
}

/** The state of a tab. It has a node once it has joined. */
export class Tab {
  heardAt = 0
  readonly #id: string
  readonly #services: TabServices
  #guest: Guest | undefined
  #write: EventWriter | undefined
  /** The lines that the tab has not confirmed, by number. */
  readonly #unseen = new Map<number, string>()
  #unseenLength = 0
  #attempt = 0
  #lineCount = 0
  #commandCount = 0
  /** The JSON of each part of the last scene. Only parts that differ are sent again. */
  readonly #shown = new Map<string, string>()

  constructor(id: string, services: TabServices) {
    this.#id = id
    this.#services = services
  }

  get hasNode(): boolean {
    return this.#guest !== undefined
  }

  get #isBehind(): boolean {
    return this.#unseenLength > UNSEEN_LENGTH_MAX
  }

  /** @returns how many commands of the tab have run. It has to post the others again. */
  handlePost(
    { attempt, seen, first, commands, isLast }: TabPost,
    write: EventWriter | undefined,
    now: number,
  ): number {
    this.heardAt = now
    for (const [number, text] of this.#unseen) {
      if (number > seen) break
      this.#unseen.delete(number)
      this.#unseenLength -= text.length
    }
    if (write !== this.#write || attempt !== this.#attempt) {
      for (const text of this.#unseen.values()) write?.(text)
    }
    this.#attempt = attempt
    this.#write = write
    // Commands come first, because a flood of events would always put the tab behind again.
    for (const [index, command] of commands.entries()) {
      if (this.#isBehind && !isLast) break
      if (first + index === this.#commandCount + 1) void this.#run(command, ++this.#commandCount)
    }
    this.#guest?.setAwake(!this.#isBehind)
    return this.#commandCount
  }

  handleBeat(now: number): void {
    if (now - this.heardAt > AWAKE_MS) this.#guest?.setAwake(false)
    else this.#guest?.look()
  }

  /** Stops its node. */
  async close(): Promise<void> {
    const guest = this.#guest
    this.#guest = undefined
    await guest?.stop()
  }

  async #run(command: TabLine, to: number): Promise<void> {
    try {
      this.#send({ to, result: await this.#execute(command) })
    } catch (error) {
      this.#send({ to, error: errorToData(error) })
    }
  }

  #execute(command: TabLine): unknown {
    const { scene, start } = command
    if (scene !== undefined) return this.#changesOf(this.#services.scene(scene as SceneQuery))
    if (this.#guest !== undefined) return this.#guest.run(command)
    if (start === undefined) throw new UsageError('this tab has not joined')
    this.#guest = this.#services.createGuest(start as LyreOptions, (line) => this.#send(line))
    return this.#guest.start()
  }

  #changesOf(scene: object): object {
    const changes = Object.entries(scene).filter(([key, part]) => {
      const former = this.#shown.get(key)
      return this.#shown.set(key, JSON.stringify(part)).get(key) !== former
    })
    return Object.fromEntries(changes)
  }

  #send(line: TabLine): void {
    const text = formatEvent({ tab: this.#id, number: ++this.#lineCount, line })
    this.#unseen.set(this.#lineCount, text)
    this.#unseenLength += text.length
    this.#write?.(text)
    if (this.#isBehind) this.#guest?.setAwake(false)
  }
}
