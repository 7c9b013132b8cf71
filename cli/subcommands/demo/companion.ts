// One of the two companions in the demonstration: a node in a process of its own. It greets everybody who joins, answers messages, and
// leaves when somebody says goodbye.

import { createLyre, type Lyre, type Peer, text } from '../../../src/index.ts'
import { type NodeSettings, nodeOptions, withName, withNetwork } from '../../shared/flags.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import type { Surroundings } from '../../shared/surroundings.ts'

/** The group of the demonstration. */
export const STAGE = 'CHAT'
/** The names of the companions. The first asks the second to sing. */
export const COMPANIONS = ['orpheus', 'sappho'] as const

const [LEADER, SINGER] = COMPANIONS
/** A header that marks companions. */
const PART = 'lyre-demo'
/** Time for the last message to be confirmed. Nodes ask for confirmations within 100 ms. */
const FAREWELL_MS = 300

/** Adds the flags of `lyre companion`, and what it does. */
export function declare(subcommand: Subcommand): void {
  withNetwork(withName(subcommand))
  subcommand.performs(accompany)
}

/**
 * Runs until it has said goodbye or a signal arrives. Also ends with standard input, because the demonstration has ended then.
 */
async function accompany(settings: NodeSettings, { input, signal }: Surroundings): Promise<number> {
  const lyre = createLyre({ ...nodeOptions(settings), headers: { [PART]: 'companion' } })
  lyre.join(STAGE)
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
  const people = () => lyre.peersInGroup(STAGE).filter((peer) => !isCompanion(peer))
  const together = () => lyre.peersInGroup(STAGE).some(isCompanion) && people().length > 0
  const ask = () => {
    if (lyre.name !== LEADER || asked || !together()) return
    asked = true
    lyre.shout(STAGE, `${SINGER}, we have a guest: will you sing?`)
  }
  const sing = () => {
    if (!asked || people().length === 0) return
    asked = false
    lyre.shout(STAGE, `gladly, ${LEADER}, if you play`)
  }
  lyre.on('join', ({ peer, group }) => {
    if (group !== STAGE) return
    if (!isCompanion(peer)) lyre.shout(STAGE, `welcome, ${peer.name}!`)
    ask()
    if (lyre.name === SINGER) sing()
  })
  lyre.on('shout', ({ peer, group, content }) => {
    const said = text(content)
    if (isCompanion(peer)) {
      if (lyre.name !== SINGER || !said.startsWith(`${SINGER},`)) return
      asked = true
      sing()
      return
    }
    lyre.shout(group, replyTo(peer, said))
    if (isGoodbye(said)) part(lyre, leave)
  })
  lyre.on('whisper', ({ peer, content }) => {
    const said = text(content)
    if (isCompanion(peer)) return
    lyre.whisper(peer, replyTo(peer, said))
    if (isGoodbye(said)) part(lyre, leave)
  })
}

function replyTo({ name }: Peer, said: string): string {
  if (isGoodbye(said)) return `farewell, ${name}`
  const count = said.split(/\s+/).filter((word) => word !== '').length
  return `"${said}", ${name}? ${count === 1 ? 'One word' : `${count} words`}, and all of them arrived`
}

/** Leaves after a moment, in which the goodbye is confirmed. */
function part(lyre: Lyre, leave: () => void): void {
  lyre.leave(STAGE)
  setTimeout(leave, FAREWELL_MS)
}

function isCompanion({ headers }: Peer): boolean {
  return headers[PART] === 'companion'
}

function isGoodbye(said: string): boolean {
  return /\b(good)?bye\b/i.test(said)
}
