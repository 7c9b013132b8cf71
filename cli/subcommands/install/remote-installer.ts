// The hidden `lyre installer APP`, which `lyre install` starts on a machine over ssh. It answers
// calls of the installer, as JSON lines.

import { createInterface } from 'node:readline'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { createInstaller, type Installer } from './machine/installer.ts'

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

/** Declares the argument and the action of `lyre installer`. */
export function declare(subcommand: Subcommand): void {
  subcommand.argument('<app>').setAction(serve)
}

async function serve(_: object, io: ProcessIo, app: string): Promise<number> {
  const { input, output, signal } = io
  const installer = createInstaller(app, io)
  const reply = (line: Reply) => output.write(`${PREFIX}${JSON.stringify(line)}\n`)
  reply({})
  try {
    // If the connection breaks, the call that has begun still runs to its end.
    for await (const line of createInterface({ input, signal })) {
      const { method, args }: Request = JSON.parse(line)
      try {
        reply({ result: await Reflect.apply(installer[method], installer, args) })
      } catch (error) {
        reply({ error: (error as Error).message })
      }
    }
  } finally {
    await installer.close()
  }
  return 0
}
