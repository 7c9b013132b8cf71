/**
 * Nodes of an earlier version and of this one in one network on loopback, as processes of
 * `lyre pipe`. An earlier node cannot continue a contact over another connection (harmony.md 5.7),
 * so a broken connection is an exit on both sides.
 */

import t, { type Test } from 'tap'
import { type Child, type Line, startChild } from '../../support/child.ts'
import { MAIN } from '../../support/command.ts'
import { freePort, portOf } from '../../support/nodes.ts'
import { openRelay } from '../../support/relay.ts'
import { buildRelease } from '../release.ts'

const VERSIONS = ['former', 'current'] as const
type Version = (typeof VERSIONS)[number]

const MAINS = { former: `${buildRelease('d7816da')}/dist/src/cli/main.js`, current: MAIN }

interface NodeOptions {
  readonly beaconPort: number
  readonly name?: string
  readonly groups?: readonly string[]
  readonly flags?: readonly string[]
}

/** A node is named after its version by default. */
function startNode(
  t: Test,
  version: Version,
  { beaconPort, name = version, groups = [], flags = [] }: NodeOptions,
): Child {
  const network = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const joined = groups.flatMap((group) => ['--group', group])
  const args = ['pipe', '--name', name, ...network, '--beacon-interval', '100ms', ...joined]
  return startChild(t, MAINS[version], [...args, ...flags])
}

function otherOf(version: Version): Version {
  return version === 'former' ? 'current' : 'former'
}

/**
 * All events of a node about others as text: `enter former`, `join former CHAT`,
 * `exit former goodbye`.
 */
function storyOf(node: Child): string[] {
  const words = ({ event, name, group, cause }: Line) => [event, name, group, cause]
  return node.heard.items
    .filter(({ event, name }) => event !== 'start' && name !== undefined)
    .map((line) => words(line).filter(Boolean).join(' '))
}

/** A node of each version. Both have entered each other. */
async function startBoth(
  t: Test,
  first: Version,
  optionsOf: (version: Version) => Partial<NodeOptions> = () => ({}),
): Promise<Record<Version, Child> & { readonly beaconPort: number }> {
  const beaconPort = await freePort()
  const start = async (version: Version) => {
    const node = startNode(t, version, { beaconPort, ...optionsOf(version) })
    await node.next('start')
    return node
  }
  const nodes = { [first]: await start(first) } as Record<Version, Child>
  nodes[otherOf(first)] = await start(otherOf(first))
  await Promise.all(VERSIONS.map((version) => nodes[version].next('enter')))
  return { ...nodes, beaconPort }
}

for (const first of VERSIONS) {
  const second = otherOf(first)

  t.test(`a ${first} node and a ${second} one enter, talk and leave`, async (t) => {
    const groups = ['ALL']
    const nodes = await startBoth(t, first, () => ({ groups }))

    for (const version of VERSIONS) {
      const node = nodes[version]
      const other = nodes[otherOf(version)]
      await other.next('join', { name: version, group: 'ALL' })
      node.send({ whisper: otherOf(version), content: 'hello' })
      t.same((await other.next('whisper', { name: version })).content, ['hello'])
      node.send({ shout: 'ALL', content: ['two', 'frames'] })
      t.same((await other.next('shout', { group: 'ALL' })).content, ['two', 'frames'])
      node.send({ join: 'LATE' })
      await other.next('join', { name: version, group: 'LATE' })
      node.send({ leave: 'LATE' })
      await other.next('leave', { name: version, group: 'LATE' })
    }

    nodes[first].send({ stop: true })
    await nodes[second].next('exit')
    t.equal(await nodes[first].exited, 0)

    const told = (name: Version) => [
      `enter ${name}`,
      `join ${name} ALL`,
      `whisper ${name}`,
      `shout ${name} ALL`,
      `join ${name} LATE`,
      `leave ${name} LATE`,
    ]
    t.same(storyOf(nodes[second]), [...told(first), `exit ${first} goodbye`])
    t.same(storyOf(nodes[first]), [...told(second), `exit ${second} stop`])
  })

  t.test(`a ${first} node that is killed and restarted enters again`, async (t) => {
    const nodes = await startBoth(t, second)
    const killed = nodes[first]
    const other = nodes[second]
    const { endpoint } = killed.heard.items.find(({ event }) => event === 'start')
    killed.kill('SIGKILL')
    t.match(await other.next('exit'), { name: first, cause: 'link' })
    const flags = ['--mailbox-port', String(portOf(endpoint))]
    const again = startNode(t, first, { beaconPort: nodes.beaconPort, flags })
    await Promise.all([again.next('enter', { name: second }), other.next('enter')])
    again.send({ whisper: second, content: 'again' })
    other.send({ whisper: first, content: 'welcome' })
    t.same((await other.next('whisper')).content, ['again'])
    t.same((await again.next('whisper')).content, ['welcome'])
    const words = [`enter ${first}`, `exit ${first} link`, `enter ${first}`, `whisper ${first}`]
    t.same(storyOf(other), words)
    t.same(storyOf(again), [`enter ${second}`, `whisper ${second}`])
  })
}

for (const cut of [['former'], ['current'], VERSIONS] as readonly (readonly Version[])[]) {
  t.test(
    `both nodes enter again after a cut of each connection to: ${cut.join(', ')}`,
    async (t) => {
      const relays = { former: await openRelay(t), current: await openRelay(t) }
      const nodes = await startBoth(t, 'former', (version) => {
        const { mailboxPort, endpoint } = relays[version]
        return { flags: ['--mailbox-port', String(mailboxPort), '--advertise', endpoint] }
      })

      let sentCount = 0
      const talk = () => {
        const content = String(sentCount++)
        for (const one of VERSIONS) nodes[one].send({ whisper: otherOf(one), content })
      }
      const each = (event: string) =>
        Promise.all(VERSIONS.map((version) => nodes[version].next(event)))

      while (sentCount < 50) {
        talk()
        await each('whisper')
      }

      // These messages are on their way during the cut.
      while (sentCount < 60) talk()
      for (const version of cut) t.equal(relays[version].cut(), 1)
      await each('exit')
      await each('enter')

      talk()
      const last = String(sentCount - 1)
      for (const version of VERSIONS) {
        const node = nodes[version]
        const other = otherOf(version)
        await node.heard.next(`whisper ${last}`, ({ content }) => content?.[0] === last)
        const whispers = node.heard.items.filter(({ event }) => event === 'whisper')
        const numbers = whispers.map(({ content }) => Number(content[0]))
        const sorted = [...new Set(numbers)].sort((one, two) => one - two)
        t.same(numbers, sorted, 'each message comes once at most, and in order')
        const others = storyOf(node).filter((words) => !words.startsWith('whisper'))
        t.same(others, [`enter ${other}`, `exit ${other} link`, `enter ${other}`])
      }
    },
  )
}

t.test('two former and two current nodes form one group', async (t) => {
  const beaconPort = await freePort()
  const names = ['former 1', 'current 1', 'former 2', 'current 2']
  const nodes = names.map((name) => {
    const version = name.split(' ')[0] as Version
    return startNode(t, version, { beaconPort, name, groups: ['ALL'] })
  })
  const toldTo = (node: Child, event: string) =>
    storyOf(node).filter((words) => words.startsWith(event))
  for (const node of nodes) {
    await node.heard.until('three members', () => toldTo(node, 'join').length === 3)
  }
  for (const node of nodes) node.send({ shout: 'ALL', content: 'here' })
  for (const [index, node] of nodes.entries()) {
    await node.heard.until('three shouts', () => toldTo(node, 'shout').length === 3)
    const others = names.filter((_, at) => at !== index).sort()
    const shouts = others.map((name) => `shout ${name} ALL`)
    t.same(toldTo(node, 'shout').sort(), shouts)
  }
  for (const node of nodes) t.same(toldTo(node, 'exit'), [], 'no contact was lost')
})
