/** A node of `npm run bench -- link`. Its argument is a `LyreLinkTask`. */

import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import type { Lyre } from 'lyre'
import { fail, obey, tell } from './contender.ts'
import { entryIn } from './entries.ts'
import {
  COMMAND_BYTES,
  COMMAND_INTERVAL_MS,
  GROUP as group,
  INTERFACE,
  type LyreLinkTask,
  now,
  optionsFor,
  PICTURE_BYTES,
  PICTURE_INTERVAL_MS,
} from './link-task.ts'

interface Motor {
  stop(): boolean
}

const task: LyreLinkTask = JSON.parse(process.argv[2] ?? '{}')
const load = createRequire(task.lyre)
const { startLyre }: typeof import('lyre') = load(task.lyre)
const { defineService, serve, use }: typeof import('lyre/services') = load(
  entryIn(dirname(dirname(task.lyre)), './services'),
)
const motor = defineService<Motor>('motor')

function stamped(bytes: number): Buffer {
  const frame = Buffer.alloc(bytes)
  frame.writeDoubleBE(now())
  return frame
}

function tellArrival(event: string, content: readonly Uint8Array[]): void {
  const { buffer, byteOffset } = content[0] as Uint8Array
  tell(event, { values: [new DataView(buffer, byteOffset).getFloat64(0), now()] })
}

async function runScreen(): Promise<void> {
  const lyre = await startLyre({ name: 'screen', interface: INTERFACE })
  lyre.on('shout', ({ content }) => tellArrival('picture', content))
  lyre.on('whisper', ({ content }) => tellArrival('command', content))
  lyre.on('value', ({ value }) => {
    if (typeof value === 'number') tell('value', { values: [value, now()] })
  })
  serve(lyre, motor, { stop: () => true })
  lyre.join(group)
  obey({})
}

async function sendInLoop(lyre: Lyre): Promise<void> {
  const receivers = { group, everyMember: true }
  while (lyre.shout(group, stamped(PICTURE_BYTES)) > 0) {
    if (lyre.congested(receivers)) await lyre.drained(receivers)
  }
}

function sendByTimer(lyre: Lyre): void {
  setInterval(() => {
    if (task.style === 'skip' && lyre.congested({ group })) return
    lyre.shout(group, stamped(PICTURE_BYTES))
  }, PICTURE_INTERVAL_MS)
}

async function runRobot(): Promise<void> {
  const lyre = await startLyre({ name: 'robot', interface: INTERFACE, ...optionsFor(task.style) })
  const screens = await lyre.waitForPeers(task.memberCount, { group })
  const client = use(lyre, motor)
  await client.stop()

  const calls: Promise<void>[] = []
  const command = (): void => {
    const sentAt = now()
    for (const screen of screens) lyre.whisper(screen, stamped(COMMAND_BYTES))
    lyre.set('tick', sentAt)
    const call = client.stop().then(
      () => tell('call', { values: [sentAt, now()] }),
      () => tell('call-failed'),
    )
    calls.push(call)
  }

  obey({
    go() {
      setInterval(command, COMMAND_INTERVAL_MS)
      if (task.style === 'loop') void sendInLoop(lyre)
      else sendByTimer(lyre)
    },
    // The pictures go on, because a call that is under way may still fail behind them.
    settle: () => void Promise.all(calls).then(() => tell('settled')),
  })
}

process.on('uncaughtException', fail)
await (task.role === 'robot' ? runRobot() : runScreen())
tell('ready')
