// Runs on each station. Every two seconds, it sends the next number in four ways. It prints what it
// sends and receives as lines of JSON, sets each line of its input as the value `note`, and stops
// at the end of the input.

import { hostname } from 'node:os'
import { createInterface } from 'node:readline'
import { createCollector, savedNetworkKey, startLyre, text } from 'lyre'
import { openFeed } from 'lyre/feeds'

const name = hostname()
const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }))

const lyre = await startLyre({ name, state: `state/${name}`, log: { level: 'info' } })
lyre.join('NUMBERS')
lyre.on('enter', ({ peer }) => print('enter', { from: peer.name }))
lyre.on('evasive', ({ peer }) => print('evasive', { from: peer.name }))
lyre.on('exit', ({ peer, cause, lost }) => print('exit', { from: peer.name, cause, lost }))
lyre.on('shout', ({ peer, content }) =>
  print('shout', { from: peer.name, number: Number(text(content)) }),
)
lyre.on('warning', ({ code, text }) => print('warning', { code, text }))
lyre.on('value', ({ peer, key, value }) => {
  if (key === 'number') print('value', { from: peer.name, number: value })
  if (key === 'note') print('note', { from: peer.name, value })
})

const node = { name: `log-${name}`, networkKey: savedNetworkKey() }
const collector = name === 'pi-3' ? createCollector({ level: 'info', node }) : undefined
collector?.on('record', ({ node, record }) => {
  if (record.event === 'text') print('record', { from: node.name, number: Number(record.text) })
})
await collector?.start()

const feed = await openFeed(lyre, 'numbers')
void feed.read(({ writer, value }) => print('entry', { from: writer, number: value }))

let number = 0
// A faster pace would keep the emulated processors busy.
lyre.every(2_000, async () => {
  number++
  print('sent', { number, to: lyre.peersInGroup('NUMBERS').map((peer) => peer.name) })
  lyre.shout('NUMBERS', `${number}`)
  lyre.set('number', number)
  lyre.log('info', `${number}`)
  await feed.append(number)
})

for await (const line of createInterface({ input: process.stdin })) lyre.set('note', line)
await lyre.stop()
await collector?.stop()
