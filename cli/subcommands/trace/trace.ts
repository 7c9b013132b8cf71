// `lyre trace`: runs a node and draws each message between it and its peers in a sequence diagram.
// It can save them in a file, which `lyre trace show` draws again.

import { createWriteStream, openSync } from 'node:fs'
import type { Command } from 'commander'
import { sanitize } from '../../../src/base/wording.ts'
import { UsageError, type WireEvent } from '../../../src/index.ts'
import { type Damage, describeDamage } from '../../../src/json-lines/ndjson-reader.ts'
import { heapBytesOf } from '../../../src/json-lines/saved-json.ts'
import {
  integer,
  listed,
  type NodeSettings,
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { tryJoin, visit, wrapToTerminal } from '../../shared/subcommand-runner.ts'
import { Output } from '../../terminal/output.ts'
import {
  type Captured,
  CONTENT_BYTES,
  captured,
  captureHead,
  captureLine,
  readCapture,
} from './capture.ts'
import { DeliveryTracker } from './delivery-tracker.ts'
import { type Choice, Diagram, Participants } from './diagram.ts'

/** The flags of `lyre trace`. */
interface TraceSettings extends NodeSettings {
  readonly peer?: readonly string[]
  readonly save?: string
  /** Bytes of each message that are kept. */
  readonly content?: number
  /** End after this many messages. */
  readonly count?: number
}

/** The flags of `lyre trace show`. */
interface ShowSettings extends Choice {
  readonly json?: true
}

/**
 * Limit for the events queued for a slow reader. Further events are only counted, because the node
 * must not block on the terminal.
 */
const WAITING_MAX = 10_000
const WAITING_BYTES_MAX = 33_554_432

/** Declares the flags and the actions of `lyre trace` and of `lyre trace show`. */
export function declare(subcommand: Subcommand): void {
  subcommand.usage('[options] | show [options] <file>')
  withPeers(withGroups(withName(subcommand)))
    .option('--save <file>', 'save the messages in a new file, for lyre trace show')
    .option(
      '--content <bytes>',
      `how much of each message to keep (default ${CONTENT_BYTES})`,
      integer(0, 1_048_576),
    )
    .option('--count <n>', 'end after this number of messages', integer(1))
  withNetwork(withJson(withMetrics(withHeaders(subcommand)))).addHelpText(
    'after',
    `
It runs a node of its own and shows the messages of that node. It cannot see
messages between other nodes. It joins all groups that somebody is in. With
--group it joins only those, and shows only what belongs to them.

Examples:
  lyre trace
  lyre trace --peer ada --save ada.ndjson
  lyre trace show ada.ndjson --group CHAT`,
  )
  subcommand.setAction(trace)
  const show = subcommand
    .command('show <file>')
    .description('draw the messages in a saved file') as Subcommand
  withJson(
    withPeers(withGroups(show, 'only messages of this group')),
    'write the lines of the file as they are',
  ).addHelpText(
    'after',
    `
Examples:
  lyre trace show ada.ndjson
  lyre trace show run.ndjson --peer node-1 --peer node-2`,
  )
  show.setAction(showTrace)
}

/** Adds --peer, for one or both ends of a message. */
function withPeers(command: Command): Command {
  return command.option(
    '--peer <peer>',
    'only messages of the peer with this name or uuid; if given twice, only those between the two',
    listed,
  )
}

async function trace(settings: TraceSettings, io: ProcessIo): Promise<number> {
  checkChoice(settings)
  const done = new AbortController()
  const { content = CONTENT_BYTES, count: countMax = Number.POSITIVE_INFINITY } = settings

  const events: Captured[] = []
  let waitingBytes = 0
  let leftOut = 0
  let wake = () => {}
  const wire = (event: WireEvent) => {
    if (events.length < WAITING_MAX && waitingBytes < WAITING_BYTES_MAX) {
      // Convert the event now, because it holds its whole message in memory.
      const line = captured(event, content)
      events.push(line)
      waitingBytes += heapBytesOf(line)
    } else leftOut++
    wake()
  }

  const file = settings.save === undefined ? undefined : openCapture(settings.save)
  const signal = AbortSignal.any([io.signal, done.signal])
  const { errors } = io

  return visit({ ...settings, options: { wire } }, { ...io, signal }, async (visited) => {
    const { lyre, output, print } = visited
    const saved = file && new Output(file, () => done.abort(1), errors)
    saved?.write(captureHead(content))

    const participants = new Participants()
    participants.name(lyre.uuid, lyre.name)
    const diagram = new Diagram(participants)

    let count = 0
    const show = async () => {
      for (let line = events.shift(); line && count < countMax; line = events.shift()) {
        waitingBytes -= heapBytesOf(line)
        participants.learn(line)
        if (!participants.isChosen(line, settings)) continue
        if (line.type === 'message') count++
        saved?.write(captureLine(line))
        if (settings.json) output.write(captureLine(line))
        else for (const drawn of diagram.draw(line)) print(drawn)
        await saved?.ready()
        await output.ready()
      }
      if (leftOut > 0) print(`* too many messages: ${leftOut} are not shown`)
      leftOut = 0
    }

    if (settings.group === undefined) lyre.on('join', ({ group }) => tryJoin(lyre, group))
    await lyre.start({ signal: visited.signal })
    print(`* tracing as ${sanitize(lyre.name)} at ${lyre.endpoint}`)

    const { signal } = visited
    signal.addEventListener('abort', () => wake(), { once: true })
    while (!signal.aborted && count < countMax) {
      await show()
      // The signal may have arrived while show() was waiting.
      if (events.length > 0 || count >= countMax || signal.aborted) continue
      await new Promise<void>((resolve) => {
        wake = resolve
      })
    }

    // Stop before the last show(), so that the diagram includes the goodbye messages.
    await lyre.stop()
    await show()
    if (file !== undefined) await new Promise<void>((resolve) => file.end(resolve))
    return saved?.broken ? 1 : 0
  })
}

function checkChoice({ peer = [] }: Choice): void {
  if (peer.length > 2)
    throw new UsageError('--peer can be given at most twice, for the two ends of a message')
}

async function showTrace(
  settings: ShowSettings,
  { output: stdout, errors, signal }: ProcessIo,
  file: string,
): Promise<number> {
  checkChoice(settings)
  const output = new Output(stdout, () => {}, errors)
  const participants = new Participants()
  const deliveries = new DeliveryTracker()

  let first: Damage | undefined
  let damagedCount = 0
  const damaged = (damage: Damage) => {
    first ??= damage
    damagedCount++
  }

  let index = 0
  for await (const line of readCapture(file, damaged)) {
    if (signal.aborted) return Number(signal.reason)
    participants.learn(line)
    deliveries.learn(line, index++)
  }

  const diagram = new Diagram(participants)
  index = 0
  for await (const line of readCapture(file)) {
    const delivery = deliveries.of(line, index++)
    if (signal.aborted || output.broken) break
    if (delivery === 'told' || !participants.isChosen(line, settings)) continue
    if (settings.json) output.write(captureLine(line))
    else
      for (const drawn of diagram.draw(line, delivery))
        output.write(`${wrapToTerminal(drawn, stdout)}\n`)
    await output.ready()
  }

  if (signal.aborted) return Number(signal.reason)
  if (first !== undefined) errors.write(`lyre: ${describeDamage(first, damagedCount)}\n`)
  return output.broken ? 1 : 0
}

/**
 * Creates a new file, which is as private as a saved log. An existing capture is never overwritten.
 */
function openCapture(file: string): ReturnType<typeof createWriteStream> {
  try {
    return createWriteStream('', { fd: openSync(file, 'wx', 0o640) })
  } catch (error) {
    throw new UsageError(`the capture cannot be written: ${(error as Error).message}`)
  }
}
