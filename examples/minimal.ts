// Joins a group, greets each peer that joins it, and prints the messages of peers.
// Start it in two terminals: npm run example -- minimal [interface]. Press Ctrl-C to leave.

import { createLyre, text } from 'lyre'

const lyre = createLyre({ interface: process.argv[2] ?? '127.0.0.1', want: [] })
lyre.on('enter', ({ peer }) => console.log(`${peer.name} is here`))
lyre.on('join', ({ peer, group }) => lyre.whisper(peer, `welcome to ${group}, ${peer.name}`))
lyre.on('whisper', ({ peer, content }) => console.log(`${peer.name}: ${text(content)}`))
lyre.join('CHAT')
await lyre.start()
console.log(`${lyre.name} waits for others`)
process.once('SIGINT', () => lyre.stop())
