// Collects the logs of all nodes and reports problems: a node that loses peers again and again,
// missing records, a wrong clock. Start it: npm run example -- log-collector [interface] [port].
// Press Ctrl-C for a summary.
// In another terminal, start a node that logs: npx lyre chat --log-level info --interface 127.0.0.1

import { createCollector, type LogLine } from 'lyre'

const LOST_PEERS_MAX = 3
const CLOCK_ERROR_MAX_MS = 1_000
const [, , address = '127.0.0.1', port = '5670'] = process.argv

const collector = createCollector({
  level: 'info',
  node: { name: 'log-collector', interface: address, beaconPort: Number(port) },
})

/**
 * Removes colours and control characters, because a node could send some that change the terminal.
 */
function show(line: string): void {
  console.log(line.replaceAll(/\p{Cc}\[[\d;]*[A-Za-z]/gu, '').replaceAll(/\p{Cc}/gu, ' '))
}

function nameOf({ name, uuid, hash }: LogLine['node']): string {
  return name || uuid?.slice(0, 6) || String(hash)
}

const lostPeers = new Map<string, number>()
const wrongClocks = new Set<string>()

collector.on('record', ({ node, record, offsetMs }) => {
  const name = nameOf(node)
  if (record.level === 'error' || record.level === 'warning') {
    show(`${name}: ${record.level}: ${record.text}`)
  }
  const { cause } = record.fields ?? {}
  if (record.event === 'exit' && cause !== 'goodbye') {
    const count = (lostPeers.get(name) ?? 0) + 1
    lostPeers.set(name, count)
    if (count === LOST_PEERS_MAX) show(`${name} has lost ${count} peers that did not say goodbye`)
  }
  if (Math.abs(offsetMs) > CLOCK_ERROR_MAX_MS && !wrongClocks.has(name)) {
    wrongClocks.add(name)
    show(`${name}: its clock is off by ${offsetMs} ms`)
  }
})
collector.on('gap', ({ node, level, count }) => {
  show(`${nameOf(node)}: ${count} records of level ${level} are missing`)
})
collector.on('restart', ({ node }) => show(`${nameOf(node)} has restarted`))

await collector.start()
show(`collecting at ${collector.diagnostics()?.endpoints.join(', ')}`)

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, stop)

async function stop(): Promise<void> {
  for (const { name, records, lost } of collector.diagnostics()?.nodes ?? []) {
    show(`${name}: ${records} records, ${lost} lost`)
  }
  await collector.stop()
}
