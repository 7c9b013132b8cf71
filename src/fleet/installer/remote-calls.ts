// The JSON lines by which a laptop calls the installer of a machine over ssh.

import type { Installer } from './installer.ts'

/** Starts each reply line, because the user's shell may print other lines. */
export const PREFIX = 'lyre-install '

/** A call of a method. */
export interface Request {
  readonly method: keyof Installer
  readonly args: readonly unknown[]
}

/** The answer to a call, or to a step of the bootstrap. */
export interface Reply {
  readonly result?: unknown
  readonly error?: string
}
