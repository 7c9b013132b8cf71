// `lyre demo`: a chat on this machine with two companions, each in a process of its own. They find
// each other by beacons and talk over TCP, as on any network. Without a terminal, it plays a
// conversation.

import { createSocket } from 'node:dgram'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { createLyre } from '../../../src/index.ts'
import { parsePort } from '../../../src/node/options/flag-options.ts'
import { asPerson } from '../../../src/visitors/visitor-headers.ts'
import { type NodeSettings, nodeOptions, withJson, withName } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { withIdentity } from '../../shared/user-identity.ts'
import { isInteractive } from '../../terminal/terminal.ts'
import { runChat } from '../chat/chat.ts'
import { DEMO_GROUP } from './companion.ts'
import { CompanionProcesses } from './companion-processes.ts'
import { runScript } from './script.ts'

const LOOPBACK = '127.0.0.1'

/** Declares the flags and the action of `lyre demo`. */
export function declare(subcommand: Subcommand): void {
  withJson(withName(subcommand, 'your name (default guest)'))
    .option('--port <port>', 'UDP port of the beacons (default any free one)', parsePort)
    .addHelpText(
      'after',
      `
Without a terminal, or with --json, it plays a conversation by itself. It ends
with 1 if a line did not arrive.

Examples:
  lyre demo
  lyre demo --name ada
  echo play | lyre demo`,
    )
  subcommand.setAction(demonstrate)
}

/**
 * Runs the demo. Without a terminal, the exit code is 1 if a line of the scripted conversation did
 * not arrive.
 */
async function demonstrate(settings: NodeSettings, { signal }: ProcessIo): Promise<number> {
  const port = settings.port ?? (await findPort())
  const name = settings.name ?? 'guest'
  const companions = new CompanionProcesses({ address: LOOPBACK, port })

  try {
    const json = settings.json === true
    if (json || !isInteractive()) {
      const lyre = createLyre({
        ...nodeOptions({ name, interface: [LOOPBACK], port }),
        isInternal: true,
      })
      return await runScript({ lyre, companions, port, signal, json })
    }

    const intro = [
      `Two companions join you: ${companions.names}.`,
      'Say something to them. When you say goodbye, they leave.',
      'To join from another terminal:',
      `  ${ownCommand()} chat --interface ${LOOPBACK} --port ${port} --open`,
      '',
    ].join('\n')
    const person = withIdentity({ interface: [LOOPBACK], port })
    return await runChat(
      (nick = name) => createLyre(asPerson(nodeOptions({ ...person, name: nick }))),
      {
        groups: [DEMO_GROUP],
        signal,
        intro,
        leave: () => companions.end(),
      },
    )
  } finally {
    await companions.end()
  }
}

/**
 * Finds a free beacon port. It is below the ephemeral range, which begins at 32,768, so the system
 * will not assign it meanwhile.
 */
async function findPort(): Promise<number> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const port = 20_000 + Math.floor(Math.random() * 12_000)
    if (await isFree(port)) return port
  }
  throw new Error('no UDP port from 20000 to 31999 could be opened')
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4')
    socket.once('error', () => resolve(false))
    socket.bind({ port, exclusive: true }, () => socket.close(() => resolve(true)))
  })
}
