// What a tab and its server exchange. docs/adr/0015 describes the rules.

/** The server-sent events for all tabs of a browser. */
export const EVENTS_PATH = '/lyre/events'
/** Tabs post their commands here. */
export const POST_PATH = '/lyre/post'
/** A tab that closes posts here, with `token` in the body, because sendBeacon() sets no headers. */
export const GOODBYE_PATH = '/lyre/goodbye'
/**
 * These have a hash of the files of the dashboard, and of the user's page. Empty if it has none.
 */
export const VERSION_PATH = '/lyre/version'
export const APP_VERSION_PATH = '/lyre/app-version'
/** How long a page waits for its version or its document, before it asks again. */
export const ANSWER_MS = 30_000
/** A page that reloads itself adds this to its query. */
export const RELOAD_PARAMETER = 'lyre-reload'
/** A page dispatches this on its window when it begins to watch its version. */
export const WATCHING_EVENT = 'lyre-watching'
/** The header with the token. `Authorization` may belong to a proxy that asks for a password. */
export const TOKEN_HEADER = 'lyre-token'
/**
 * Only responses of the server have this header. Error pages and login pages of a proxy lack it.
 */
export const SERVER_HEADER = 'lyre-server'
/** Raise it when the client begins to rely on something new of the server. */
export const TAB_VERSION = 1
/** The value of `SERVER_HEADER`: the oldest and the newest version that the server serves. */
export const SERVED_VERSIONS = `0-${TAB_VERSION}`
/** The interval of the server's heartbeats (beats), which tabs answer with a post. */
export const BEAT_MS = 1_000
/** The most characters of the commands in one post. */
export const POST_LENGTH_MAX = 4_194_304
/** The most bytes of a post: three for each character, and its head. */
export const POST_BYTES_MAX = 3 * POST_LENGTH_MAX + 1_024
/** Why a tab of a server with `readOnly` cannot act. */
export const READ_ONLY = 'this page can only read, because its server has readOnly (--read-only)'

/** A command, a reply or an event. */
export type TabLine = Readonly<Record<string, unknown>>

/** The body of a post. It is idempotent. */
export interface TabPost {
  /** The random id that the tab has chosen. */
  readonly tab: string
  /** Whether the server may not know the tab yet. */
  readonly isNew: boolean
  /** The stream that carries the lines for the tab. */
  readonly stream: string
  /** How often the tab has begun to listen. Each time it may have missed lines. */
  readonly attempt: number
  /** The number of the last line that the tab has received. */
  readonly seen: number
  /** The number of the first command. The others follow it. */
  readonly first: number
  readonly commands: readonly TabLine[]
  /** Whether the tab leaves after these commands. */
  readonly isLast: boolean
  /** Only for `GOODBYE_PATH`. */
  readonly token?: string
}

/**
 * The data of a server-sent event: a beat with the `clock.uptime()` of the server, or a line for
 * one tab.
 */
export type StreamData =
  | { readonly stream: string; readonly now?: number }
  | { readonly tab: string; readonly number: number; readonly line: TabLine }
