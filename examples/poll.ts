// A protocol of your own: asks all others who run this program a question, and counts their
// answers. Start it in several terminals: npm run example -- poll [interface]. Type
// `? Shall we have soup` to ask, and yes or no to answer.

import { createInterface } from 'node:readline'
import { createLyre, text } from 'lyre'

const lyre = createLyre({ interface: process.argv[2] ?? '127.0.0.1', want: [] })
// Only programs that open the same channel get its messages. Groups and whispers of other programs
// do not matter here.
const polls = lyre.channel('example/polls')
const votes = new Map<string, string>()
let asker: string | undefined

polls.on('enter', ({ peer }) => console.log(`${peer.name} takes part`))
polls.on('exit', ({ peer }) => votes.delete(peer.uuid))
polls.on('message', ({ peer, content: [kind, words = new Uint8Array()] }) => {
  if (kind !== undefined && text(kind) === 'question') {
    asker = peer.uuid
    console.log(`${peer.name} asks: ${text(words)}?`)
  } else {
    votes.set(peer.uuid, text(words))
    const yes = [...votes.values()].filter((vote) => vote === 'yes').length
    console.log(`${yes} of ${polls.peers().length} say yes, ${votes.size - yes} no`)
  }
})

await lyre.start()
const lines = createInterface({ input: process.stdin })
lines.on('line', (line) => {
  if (line.startsWith('?')) {
    votes.clear()
    polls.shout(['question', line.slice(1).trim()])
  } else if (asker !== undefined) {
    polls.send(asker, ['answer', line.trim() === 'yes' ? 'yes' : 'no'])
  }
})
lines.on('close', () => lyre.stop())
process.once('SIGINT', () => lines.close())
