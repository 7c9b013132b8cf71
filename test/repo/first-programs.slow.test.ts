/**
 * The first programs that a reader copies work together, each in its own process. The app of the
 * numbered path runs in test/examples/doorbell.slow.test.ts.
 */

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t, { type Test } from 'tap'
import { type Child, startProgram } from '../support/child.ts'
import { newFolder } from '../support/folders.ts'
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
  const sourceOf = (name: string): string => find(`\`\`\`js\n// ${name}\\b.*?\n(.*?)\`\`\``, 's')
  const start = (source: string, args: readonly string[]): Child =>
    startProgram(t, process.execPath, ['--input-type=module', '--eval', source, ...args])
  return {
    program(name: string, ...args: string[]): Child {
      const source = sourceOf(name)
      const own = source.replace("interface: '127.0.0.1'", `$&, beaconPort: ${port}`)
      if (own === source) throw new Error(`${name} does not stay on this machine`)
      // With --eval, process.argv lacks the name of the file.
      return start(`${own}console.log('started')`, [name, ...args])
    },
    simulated: (name: string): Child => start(sourceOf(name), []),
    sourceOf,
  }
}

function prints(child: Child, part: string): Promise<unknown> {
  return child.heard.next(part, ({ text }) => text?.includes(part))
}

/** Starts hello.mjs twice, one after the other, and waits for ada's answer. */
async function greet(t: Test, path: string): Promise<Child[]> {
  const { program } = await follow(t, path)
  const ada = program('hello.mjs', 'ada')
  await prints(ada, 'started')
  const bob = program('hello.mjs', 'bob')
  await prints(bob, 'got it')
  return [ada, bob]
}

function printed(node: Child): string[] {
  return node.heard.items.map(({ text }) => text).filter((text) => text !== 'started')
}

t.test('two nodes of the README see each other enter, shout and whisper', async (t) => {
  const [ada, bob] = await greet(t, 'README.md')
  await prints(ada, 'shouts')
  t.strictSame(printed(ada), ['bob connected', 'bob shouts to NEWS: hello'])
  t.strictSame(printed(bob), ['ada connected', 'ada whispers: got it'])

  for (const node of [ada, bob]) {
    node.kill('SIGINT')
    t.equal(await node.exited, 'SIGINT')
    t.equal(node.errors, '')
  }
})

t.test('the first program of the guide prints what the page shows', async (t) => {
  const path = 'docs/guide/getting-started.md'
  const [, shown] = /```text\n(bob connected.*?)\n```/s.exec(readFileSync(path, 'utf8'))
  const [ada, bob] = await greet(t, path)
  bob.kill('SIGINT')
  await prints(ada, 'left')
  t.strictSame(printed(ada), shown.split('\n'))
})

t.test('the README and the guide show the same hello.mjs', async (t) => {
  const readme = await follow(t, 'README.md')
  const guide = await follow(t, 'docs/guide/getting-started.md')
  t.equal(readme.sourceOf('hello.mjs'), guide.sourceOf('hello.mjs'))
})

t.test("with the variables of the guide's unit, a node keeps its identity", async (t) => {
  const page = readFileSync('docs/guide/your-app.md', 'utf8')
  const folder = newFolder(t)
  const lines = page.replaceAll('/var/lib/shop', folder).match(/(?<=^Environment=).*/gm)
  const env = { ...process.env, ...Object.fromEntries(lines.map((line) => line.split('='))) }
  const source = `import { startLyre } from 'lyre'
    const lyre = await startLyre({ interface: '127.0.0.1', beaconPort: ${await freePort()} })
    console.log('id', lyre.stableId)
    await lyre.stop()`
  const args = ['--input-type=module', '--eval', source]
  const run = async () => (await promisify(execFile)(process.execPath, args, { env })).stdout
  const first = await run()
  t.match(first, /^id [\da-f]{8}/i)
  t.equal(await run(), first)
})

t.test('the test of a partition in the README passes', async (t) => {
  const { simulated } = await follow(t, 'README.md')
  const test = simulated('partition.test.mjs')
  await prints(test, 'pass 1')
  t.equal(await test.exited, 0)
})
