// The hidden `lyre installer APP`, which `lyre install` starts on a machine over ssh. It answers
// calls of the installer, as JSON lines.

import { createInterface } from 'node:readline'
import { createInstaller } from '../../../src/fleet/installer/installer.ts'
import type { Reply, Request } from '../../../src/fleet/installer/remote-calls.ts'
import { PREFIX } from '../../../src/fleet/installer/remote-calls.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'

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
