/**
 * The sensor of the guide: `launch PORT ENTRY OPTIONS`, with further options as JSON. Prints the
 * age and the memory of the process when its node has started. Without an entry it is bare Node.js.
 * It imports nothing else, because that would count.
 */

const [port, entry, options = '{}'] = process.argv.slice(2)
if (entry !== undefined) {
  const { startLyre }: typeof import('lyre') = await import(entry)
  const lyre = await startLyre({
    name: 'sensor',
    interface: '127.0.0.1',
    beaconPort: Number(port),
    ...JSON.parse(options),
  })
  lyre.set('moisture', Math.round(Math.random() * 100))
}
const values = [performance.now(), process.memoryUsage.rss()]
console.log(JSON.stringify({ event: 'launched', values }))
