/** One run names all packages that need a mock. */

import { dirname, join } from 'node:path'
import t from 'tap'
import { playFile, writeProject } from '../../../support/program-files.ts'

const PACKAGES = {
  'addon.cjs': "require('@chip/driver/driver.node')",
  'node_modules/uart/index.js': "exports.Port = require('@chip/driver').Port",
  'node_modules/@chip/driver/index.js': "module.exports = require('./driver.node')",
  'node_modules/@chip/driver/driver.node': '',
  'node_modules/pins/index.js':
    "exports.read = () => require('fs').readFileSync('/sys/class/gpio')",
  'node_modules/shell/index.js': "exports.run = () => require('child_process').execSync('absent')",
  'node_modules/beacon/index.js': "exports.open = () => require('dgram').createSocket('udp4')",
  'node_modules/sum/index.js': 'exports.sum = (one, other) => one + other',
}

async function refusalOf(t, main: string, other = 'setInterval(() => {}, 1_000)'): Promise<string> {
  const file = writeProject(t, { 'main.mjs': main, 'other.mjs': other, ...PACKAGES })
  const more = ({ program }) => program('bob', join(dirname(file), 'other.mjs'))
  const { name, message } = await playFile(file, { more }).catch((error) => error)
  t.equal(name, 'UsageError')
  return message
}

function packagesIn(message: string): string[] {
  return [...message.matchAll(/Replace the package (\S+)|^ {2}(\S+):/gm)].map(
    ([, first, other]) => first ?? other,
  )
}

t.test('it names those of all programs, also behind the use of another', async (t) => {
  const main = `import { Port } from 'uart'; import { read } from 'pins'; import { sum } from 'sum'
    import * as shell from 'shell'
    class Meter extends Port { ask() { return this.write(sum(1, 2)) } }
    const meter = new Meter('/dev/ttyS0')
    await new Promise((opened) => meter.on('error', () => process.exit()).open(opened))
    await meter.ask()
    read().then((level) => setTimeout(() => shell.run(\`echo \${level}\`), 2_000))`
  const message = await refusalOf(t, main, "import { open } from 'beacon'; setTimeout(open, 4_000)")
  t.same(packagesIn(message), ['uart', 'pins', 'shell', 'beacon'])
  t.match(message, /^ {2}shell: ada uses execSync\(\) of node:child_process at .*main\.mjs:7/m)
})

t.test('it names no package that a program only imports', async (t) => {
  const message = await refusalOf(t, "import 'uart'; import 'shell'; import 'sum'")
  t.same(packagesIn(message), ['uart'])
  t.notMatch(message, /too/)
})

t.test("a refusal of a program's own code hides no package of another", async (t) => {
  const main = "import { execSync } from 'child_process'; execSync('absent')"
  const message = await refusalOf(t, main, "import { run } from 'shell'; setTimeout(run, 2_000)")
  t.match(message, /^ada cannot be simulated: it uses execSync/)
  t.same(packagesIn(message), ['shell'])
})

t.test('a loop that waits for a real answer ends only its own program', async (t) => {
  const main = "import { Port } from 'uart'; for (;;) try { await new Port().read() } catch {}"
  const message = await refusalOf(t, main, "import { run } from 'shell'; setTimeout(run, 2_000)")
  t.same(packagesIn(message), ['uart', 'shell'])
})

t.test('a native addon is named with its package', async (t) => {
  t.match(
    await refusalOf(t, "import 'uart'"),
    /addon driver.node of the package @chip\/driver at .* Replace the package uart /,
  )
  t.match(
    await refusalOf(t, "import './addon.cjs'"),
    /addon driver.node at .* Replace the package @chip\/driver /,
  )
})
