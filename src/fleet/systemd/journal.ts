// Reads the output of a unit from systemd's journal, which keeps it when the program crashes.

import { spawn } from 'node:child_process'
import type { Batch, Line, Range } from '../common/program-messages.ts'

/** The journal splits printed lines at this length. Only other kinds of entries can be longer. */
const TEXT_LENGTH_MAX = 49_152
const ERRORS_LENGTH_MAX = 1_000

/** What to read, on a machine whose present boot has the id `bootId`. */
export interface JournalQuery extends Range {
  readonly unit: string
  readonly bootId: string
}

/**
 * Yields lines only as fast as the caller takes them, because journalctl waits for its pipe.
 * @throws Error if journalctl fails.
 */
export async function* readJournal(
  query: JournalQuery,
  signal: AbortSignal,
): AsyncGenerator<Batch> {
  const child = spawn('journalctl', journalFlags(query), { stdio: ['ignore', 'pipe', 'pipe'] })
  const stop = (): void => {
    child.stdout.destroy()
    child.kill()
  }
  signal.addEventListener('abort', stop)

  let errors = ''
  const note = (text: string): void => {
    errors = (errors + text).slice(-ERRORS_LENGTH_MAX)
  }
  child.on('error', ({ message }) => note(message))
  child.stderr.setEncoding('utf8').on('data', note)
  const closed = new Promise((resolve) => child.on('close', (code, by) => resolve(code ?? by)))

  try {
    yield* parseJournal(child.stdout.setEncoding('utf8'))
    const code = await closed
    if (code !== 0) throw new Error(`journalctl has failed: ${errors.trim() || code}`)
  } finally {
    signal.removeEventListener('abort', stop)
    stop()
  }
}

export function journalFlags({ unit, bootId, count, follow, after }: JournalQuery): string[] {
  const [boot, cursor] = after?.split(' ') ?? []
  return [
    `--unit=${unit}`,
    // Across boots, the journal may sort by date, and a clock without a battery goes back.
    '--boot',
    '--quiet',
    '--no-pager',
    '--all',
    '--output=json',
    '--output-fields=MESSAGE,_PID',
    after === undefined ? `--lines=${count}` : '--no-tail',
    ...(boot === bootId ? [`--after-cursor=${cursor}`] : []),
    ...(follow ? ['--follow'] : []),
  ]
}

/** Turns each chunk of `journalctl --output=json` into a batch of its complete entries. */
export async function* parseJournal(chunks: AsyncIterable<string>): AsyncGenerator<Batch> {
  let rest = ''
  for await (const chunk of chunks) {
    const rows = (rest + chunk).split('\n')
    rest = rows.pop() ?? ''

    const entries = rows.map(parseEntry)
    const last = entries.at(-1)
    if (last) yield { lines: entries.map(({ line }) => line), position: last.position }
  }
}

function parseEntry(row: string): { readonly line: Line; readonly position: string } {
  const entry = JSON.parse(row)
  // A message with control characters or invalid UTF-8 is an array of bytes.
  const text = Buffer.from(entry.MESSAGE ?? '').toString()
  const line: Line = {
    time: Math.floor(Number(entry.__REALTIME_TIMESTAMP) / 1_000),
    source: entry._PID === '1' ? 'systemd' : 'program',
    text: text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text,
  }
  return { line, position: `${entry._BOOT_ID} ${entry.__CURSOR}` }
}
