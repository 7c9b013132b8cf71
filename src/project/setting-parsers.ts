// The rules for settings that both the project file and the flags of `lyre install` have.

import { suggestName } from '../base/nearest-name.ts'
import { parseSize } from '../base/sizes.ts'
import { UsageError } from '../errors.ts'
import { parseDuration } from '../node/options/flag-options.ts'

export const DEFAULT_GROUP = 'FLEET'
/** Matches names that need no escaping in a path, a shell or a unit name. */
export const PLAIN_NAME = /^[A-Za-z\d][\w.-]{0,62}$/
export const PLAIN_NAME_RULE = 'up to 63 letters, digits and _.-, with a letter or digit first'
/** The units define these. Other values could unseal the network, or make nodes share a folder. */
export const RESERVED_VARIABLES = ['LYRE_KEY_FILE', 'LYRE_DEVICE_KEY', 'LYRE_OPEN', 'LYRE_STATE']

/** Lower limits would restart each healthy program, again and again. */
const BLOCKED_MS_MIN = 5_000
const MEMORY_BYTES_MIN = 16_000_000
const TIMEOUT_MAX_MS = 24 * 24 * 3_600_000

/** systemd ignores a misspelled capability, so they are checked here. */
const CAPABILITIES = `
  AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE
  DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN
  MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID
  SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE
  SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM
`
  .trim()
  .split(/\s+/)

/**
 * Parses `CAP_NET_RAW` or `net_raw`. `none` gives no name.
 * @throws UsageError
 */
export function parseCapability(text: string): string[] {
  const name = text.toUpperCase().replace(/^CAP_/, '')
  if (name === 'NONE') return []
  if (CAPABILITIES.includes(name)) return [`CAP_${name}`]
  const advice = suggestName(name, CAPABILITIES, 'capability')
  throw new UsageError(
    `It has to be a capability of Linux, such as CAP_NET_RAW, or none; ${advice}`,
  )
}

/**
 * Parses a timeout. The upper limit is that of JavaScript timers.
 * @throws UsageError
 */
export function parseTimeoutMs(text: string): number {
  const ms = parseDuration(text)
  if (ms <= TIMEOUT_MAX_MS) return ms
  throw new UsageError('The longest time is 24 days: 576h.')
}

/**
 * @returns milliseconds, or 0 for `off`.
 * @throws UsageError
 */
export function parseRestartBlocked(text: string): number {
  if (text === 'off') return 0
  const ms = parseTimeoutMs(text)
  if (ms >= BLOCKED_MS_MIN) return ms
  throw new UsageError('It has to be at least 5s, or off.')
}

/**
 * @returns bytes, or 0 for `off`.
 * @throws UsageError
 */
export function parseMemoryMax(text: string): number {
  if (text === 'off') return 0
  const bytes = parseSize(text)
  if (bytes >= MEMORY_BYTES_MIN) return bytes
  throw new UsageError('It has to be a size of at least 16M, such as 200M or 1G, or off.')
}

/**
 * A line break would start another setting in a unit file.
 * @throws UsageError
 */
export function parseLine(text: string): string {
  if (!/\p{Cc}/u.test(text)) return text
  throw new UsageError('It must not have line breaks or other control characters.')
}

/** Quotes keep spaces in a word, and nothing else is special. */
export function splitWords(text: string): string[] {
  const words = text.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []
  return words.map((word) => word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'))
}
