// One of the two companions in the demonstration: a node in a process of its own. It greets
// everybody who joins, answers messages, and leaves when somebody says goodbye.

import { createLyre, type Lyre, type Peer, text } from '../../../src/index.ts'
import { type NodeSettings, nodeOptions, withName, withNetwork } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'

/** The group of the demonstration. */
export const DEMO_GROUP = 'CHAT'
/** The names of the companions. The first asks the second to sing. */
export const COMPANIONS = ['orpheus', 'sappho'] as const

const [LEADER, SINGER] = COMPANIONS
/** A header that marks companions. */
const COMPANION_HEADER = 'lyre-demo'
/**
 * How long a companion waits before leaving, so that its last message is confirmed. Nodes ask for
 * confirmations within 100 ms.
 */
const FAREWELL_MS = 300

/** Declares the flags and the action of `lyre companion`. */
export function declare(subcommand: Subcommand): void {
  withNetwork(withName(subcommand))
  subcommand.setAction(runCompanion)
}

/**
 * Runs until it has said goodbye, a signal arrives, or standard input closes, which means that the
 * demo has ended.
 */
async function runCompanion(settings: NodeSettings, { input, signal }: ProcessIo): Promise<number> {
  const lyre = createLyre({
    isInternal: true,
    ...nodeOptions(settings),
    headers: { [COMPANION_HEADER]: 'companion' },
  })
  lyre.join(DEMO_GROUP)
  const left = new Promise<void>((resolve) => {
    const leave = () => resolve()
    signal.addEventListener('abort', leave)
    input.on('end', leave).on('error', leave).resume()
    play(lyre, leave)
  })
  await lyre.start()
  await left
  await lyre.stop()
  input.destroy()
  return 0
}

function play(lyre: Lyre, leave: () => void): void {
  /** Whether the first companion has asked for a song. */
  let asked = false
  const people = () => lyre.peersInGroup(DEMO_GROUP).filter((peer) => !isCompanion(peer))
  const together = () => lyre.peersInGroup(DEMO_GROUP).some(isCompanion) && people().length > 0

  const ask = () => {
    if (lyre.name !== LEADER || asked || !together()) return
    asked = true
    lyre.shout(DEMO_GROUP, `${SINGER}, we have a guest: will you sing?`)
  }

  const sing = () => {
    if (!asked || people().length === 0) return
    asked = false
    lyre.shout(DEMO_GROUP, `gladly, ${LEADER}, if you play`)
  }

  lyre.on('join', ({ peer, group }) => {
    if (group !== DEMO_GROUP) return
    if (!isCompanion(peer)) lyre.shout(DEMO_GROUP, `welcome, ${peer.name}!`)
    ask()
    if (lyre.name === SINGER) sing()
  })

  lyre.on('shout', ({ peer, group, content }) => {
    const message = text(content)
    if (isCompanion(peer)) {
      if (lyre.name !== SINGER || !message.startsWith(`${SINGER},`)) return
      asked = true
      sing()
      return
    }

    lyre.shout(group, replyTo(peer, message))
    if (isGoodbye(message)) leaveSoon(lyre, leave)
  })

  lyre.on('whisper', ({ peer, content }) => {
    const message = text(content)
    if (isCompanion(peer)) return
    lyre.whisper(peer, replyTo(peer, message))
    if (isGoodbye(message)) leaveSoon(lyre, leave)
  })
}

function replyTo({ name }: Peer, message: string): string {
  if (isGoodbye(message)) return `farewell, ${name}`
  const count = message.split(/\s+/).filter((word) => word !== '').length
  return `"${message}", ${name}? ${count === 1 ? 'One word' : `${count} words`}, and all of them arrived`
}

/** Leaves the group, and calls `leave` after a delay in which the last message can be confirmed. */
function leaveSoon(lyre: Lyre, leave: () => void): void {
  lyre.leave(DEMO_GROUP)
  setTimeout(leave, FAREWELL_MS)
}

function isCompanion({ headers }: Peer): boolean {
  return headers[COMPANION_HEADER] === 'companion'
}

function isGoodbye(message: string): boolean {
  return /\b(good)?bye\b/i.test(message)
}
