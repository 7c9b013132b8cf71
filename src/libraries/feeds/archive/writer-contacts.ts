// Records how each writer has left its logger, so that an export knows whether an absent one may
// still have entries. Spec: storage.md, section 10.

import type { Uuid } from '../../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../../protocol/base/recent-map.ts'
import { fieldsOf } from '../../../../protocol/feeds/archive-lines.ts'
import {
  type Disk,
  type Lyre,
  type ResettableTimer,
  Scope,
  saveFile,
  settingsOf,
} from '../../kit.ts'
import { savedNameOf } from './archive-ids.ts'
import { unlessMissing } from './folder.ts'

const FILE = '.writers'
const VERSION = 1
const WRITERS_MAX = 4_096
const SAVE_MS = 1_000
/** A cron job has said goodbye again by then, so it causes no write. */
const RETURN_MS = 10_000
const RETRY_MS = 60_000
/** A writer is behind if the logger needs longer than this for the entries that it has. */
const BEHIND_MS = 2_000

/** A number is the time up to which the archive has all entries of a writer that has vanished. */
export type Contact = 'present' | 'goodbye' | number

/** See `OpenFeed.watchUnread()`. */
type WatchUnread = () => (() => string[]) | undefined

interface Writer {
  readonly contact: Contact
  /** Whether the logger knows of entries that the writer has left with. */
  readonly isLacking?: () => boolean
}

/** A writer's present connection to the logger. */
interface Meeting {
  readonly name: string
  /** The wall clock minus the monotonic one, when it began. */
  readonly offsetMs: number
}

/** The contacts in a folder. A missing or damaged file has none, which makes exports cautious. */
export async function contactsIn(disk: Disk, folder: string): Promise<Map<string, Contact>> {
  const text = await unlessMissing(disk.readFile(disk.path.join(folder, FILE), 'utf8'))
  const { version, writers } = fieldsOf<{ version: number; writers: unknown }>(text ?? '')
  const pairs = version === VERSION && Array.isArray(writers) ? writers : []
  return new Map(pairs.filter((pair) => Array.isArray(pair) && typeof pair[0] === 'string'))
}

export class WriterContacts {
  readonly #scope: Scope
  readonly #folder: string
  readonly #timer: ResettableTimer
  readonly #writers = new RecentMap<string, Writer>(WRITERS_MAX)
  readonly #meetings = new Map<Uuid, Meeting>()
  readonly #watchUnread: WatchUnread
  readonly #lagTimer: ResettableTimer
  /** The writers whose newest entries of the last check are still unread. */
  #unread: (() => string[]) | undefined
  #behind: readonly string[] = []
  #savedText = ''
  #saving: Promise<void> = Promise.resolve()

  constructor(lyre: Lyre, folder: string, watchUnread: WatchUnread) {
    this.#scope = Scope.overRestarts(lyre)
    this.#folder = folder
    this.#watchUnread = watchUnread
    this.#lagTimer = this.#scope.timer(() => this.#checkLag())
    this.#timer = this.#scope.timer(() => this.#save())
    this.#scope.on(lyre, 'exit', ({ peer, cause }) => this.#handleExit(peer.uuid, cause))
  }

  /** @throws the errors of the disk. */
  async load(): Promise<void> {
    const contacts = await contactsIn(this.#scope.lyre.disk, this.#folder)
    this.#savedText = textOf(contacts)
    for (const [name, contact] of contacts) {
      this.#writers.set(name, { contact: contact === 'present' ? 0 : contact })
    }
    this.#timer.within(RETURN_MS)
  }

  /** See `WriterListener`. */
  handleWriter(uuid: Uuid, isLacking: () => boolean): void {
    const { lyre } = this.#scope
    const peer = lyre.peer(uuid)
    if (peer === undefined) return

    const name = savedNameOf(lyre, peer.name)
    const before = this.#writers.get(name)?.contact
    const { offsetMs = lyre.clock.wall() - lyre.clock.now() } = this.#meetings.get(uuid) ?? {}
    this.#meetings.set(uuid, { name, offsetMs })
    this.#writers.set(name, { contact: 'present', isLacking })
    if (before !== 'present') this.#timer.within(before === 'goodbye' ? RETURN_MS : SAVE_MS)
  }

  /** The logger has got entries, and more may follow. */
  handleEntries(): void {
    if (!this.#lagTimer.isSet) this.#checkLag()
  }

  /** @param silent present peers that count as vanished, because they do not answer. */
  snapshot(silent: readonly Uuid[] = []): Map<string, Contact> {
    const contacts = new Map<string, Contact>()
    for (const [name, { contact, isLacking }] of this.#writers) {
      contacts.set(name, contact !== 'present' && isLacking?.() ? 0 : contact)
    }
    for (const meeting of silent.flatMap((uuid) => this.#meetings.get(uuid) ?? [])) {
      contacts.set(meeting.name, this.#lastContactOf(meeting))
    }
    return contacts
  }

  /** Saves a last time. It never rejects. */
  async close(): Promise<void> {
    if (this.#timer.isSet) this.#save()
    this.#scope.close()
    await this.#saving
  }

  /** An export from the folder cannot ask the logger whether it is still fetching. */
  #checkLag(): void {
    const { lyre } = this.#scope
    const behind = (this.#unread?.() ?? []).map((name) => savedNameOf(lyre, name))
    if (behind.join() !== this.#behind.join()) this.#timer.within(0)
    this.#behind = behind

    this.#unread = this.#watchUnread()
    if (behind.length > 0 || this.#unread?.().length) this.#lagTimer.within(BEHIND_MS)
  }

  #handleExit(uuid: Uuid, cause: string): void {
    const meeting = this.#meetings.get(uuid)
    this.#meetings.delete(uuid)
    if (meeting === undefined || cause === 'stop') return
    // A writer that has restarted can enter before its former self has expired.
    if ([...this.#meetings.values()].some(({ name }) => name === meeting.name)) return

    const contact = cause === 'goodbye' ? 'goodbye' : this.#lastContactOf(meeting)
    this.#writers.set(meeting.name, { ...this.#writers.get(meeting.name), contact })
    this.#timer.within(SAVE_MS)
  }

  /** A time at which the writer was surely in reach, even if this machine has slept since. */
  #lastContactOf({ offsetMs }: Meeting): number {
    const { lyre } = this.#scope
    const now = Math.min(lyre.clock.wall(), lyre.clock.now() + offsetMs)
    return Math.max(0, Math.floor(now - 2 * settingsOf(lyre).expiredTimeoutMs))
  }

  /** A failure is not reported, because the entries fail on the same disk. */
  #save(): void {
    const { disk } = this.#scope.lyre
    const contacts = this.snapshot()
    for (const name of this.#behind) if (contacts.get(name) === 'present') contacts.set(name, 0)
    // Entries that were on their way, or that a keeper has, may still arrive.
    if ([...this.#writers.values()].some(({ isLacking }) => isLacking?.())) {
      this.#timer.within(RETURN_MS)
    }

    const text = textOf(contacts)
    if (text === this.#savedText) return
    this.#savedText = text
    this.#saving = saveFile(disk, disk.path.join(this.#folder, FILE), text).catch(() => {
      this.#savedText = ''
      this.#timer.within(RETRY_MS)
    })
  }
}

function textOf(contacts: ReadonlyMap<string, Contact>): string {
  const writers = [...contacts].sort(([one], [other]) => (one < other ? -1 : 1))
  return `${JSON.stringify({ version: VERSION, writers })}\n`
}
