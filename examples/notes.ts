// A shared text without a server. All who run this program edit the same lines, and edits made at
// the same time merge. Start it in several terminals: npm run example -- notes [interface] [port]
// Type a line to add it, `2 bread` to replace line 2, or `2` to remove it.

import { createInterface } from 'node:readline'
import { createLyre } from 'lyre'
import { shareYjs } from 'lyre/yjs'
import { Doc } from 'yjs'

const [, , address = '127.0.0.1', port = '5670'] = process.argv
const lyre = createLyre({ interface: address, beaconPort: Number(port), want: [] })
const doc = new Doc()
const notes = doc.getArray<string>('notes')
shareYjs(lyre, 'example/notes', doc)

notes.observe(() => {
  console.log('---')
  for (const [index, note] of notes.toArray().entries()) {
    console.log(`${index + 1} ${note.replaceAll(/\p{Cc}/gu, ' ')}`)
  }
})

await lyre.start()
const lines = createInterface({ input: process.stdin })
lines.on('line', (line) => {
  const [, digits = '', words = ''] = /^(\d+) ?(.*)$/.exec(line) ?? []
  const index = Number(digits) - 1
  // Others see both steps of a replacement at once.
  doc.transact(() => {
    if (index >= 0 && index < notes.length) {
      notes.delete(index)
      if (words !== '') notes.insert(index, [words])
    } else if (line !== '') notes.push([line])
  })
})
lines.on('close', () => lyre.stop())
process.once('SIGINT', () => lines.close())
