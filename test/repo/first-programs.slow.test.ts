/** The first programs that a reader copies work together, each in its own process. */

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { type Child, startProgram } from '../support/child.ts'
import { startCommand } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'

// From here, the programs find this checkout by the name `lyre`.
process.chdir(fileURLToPath(new URL('../..', import.meta.url)))

/** Starts what a page shows, in a network of its own. */
async function follow(t: Test, path: string) {
  const page = readFileSync(path, 'utf8')
  const port = await freePort()
  const find = (pattern: string, flags: string): string => {
    const [, found] = new RegExp(pattern, flags).exec(page) ?? []
    if (found === undefined) throw new Error(`${path} has nothing like ${pattern}`)
    return found
  }
  return {
    program(name: string): Child {
      const source = find(`\`\`\`js\n// ${name}\\b.*?\n(.*?)\`\`\``, 's')
      const own = source.replace("interface: '127.0.0.1'", `$&, beaconPort: ${port}`)
      if (own === source) throw new Error(`${name} does not stay on this machine`)
      return startProgram(t, process.execPath, ['--input-type=module', '--eval', own])
    },
    port,
  }
}

function prints(child: Child, part: string): Promise<unknown> {
  return child.heard.next(part, ({ text }) => text?.includes(part))
}

t.test('the pump of the README waters for its sensor, and for a caller', async (t) => {
  const { program, port } = await follow(t, 'README.md')
  const sensor = program('sensor.mjs')
  const pump = program('pump.mjs')
  await prints(pump, 'watering')
  sensor.kill('SIGINT')
  t.equal(await sensor.exited, 0)

  const call = ['call', 'pump.water', '--interface', '127.0.0.1', '--port', String(port)]
  t.equal(await startCommand(t, call).exited, 0)
})
