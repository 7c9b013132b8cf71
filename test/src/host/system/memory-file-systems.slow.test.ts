/** Real mounts, in a mount namespace that ends with each test. */

import { execFileSync, spawnSync } from 'node:child_process'
import t, { type Test } from 'tap'
import { disk } from '../../../../src/index.ts'

const UNSHARE = [...(process.getuid?.() === 0 ? [] : ['--map-root-user']), '--mount']
const canMount = spawnSync('unshare', [...UNSHARE, 'mount', '-t', 'tmpfs', 'tmpfs', '/tmp']).status
const NEEDS_MOUNTS = { skip: canMount !== 0 && 'this user cannot have a mount namespace' }
const ASK = `const { disk } = require(process.argv[1])
  Promise.all(process.argv.slice(2).map(disk.whyVolatile)).then((all) => console.log(JSON.stringify(all)))`
const ENTRY = new URL('../../../../dist/src/index.js', import.meta.url).pathname
const OVERLAY = `mkdir -p layers/upper layers/work
  mount -t overlay overlay -o lowerdir=card,upperdir=layers/upper,workdir=layers/work "the root"`

/** What keeps each path in memory, after a script has mounted something. */
function memoriesAfter(t: Test, script: string, ...paths: string[]): (string | undefined)[] {
  const cwd = t.testdir({ card: { opt: { file: '' } }, layers: {}, 'the root': {} })
  const shell = ['sh', '-ec', `${script}\nexec "$@"`, 'sh', process.execPath, '-e', ASK, ENTRY]
  const output = execFileSync('unshare', [...UNSHARE, ...shell, ...paths], { cwd })
  const reasons: (string | null)[] = JSON.parse(output.toString())
  return reasons.map((reason) => reason?.replace(`${cwd}/`, '').replace(/.*\((.*)\).*/, '$1'))
}

for (const type of ['tmpfs', 'ramfs']) {
  t.test(`a ${type} is found, also through a link and below it`, NEEDS_MOUNTS, async (t) => {
    const script = `mount -t ${type} none layers; ln -s layers link; touch layers/db; ln -s layers/db db`
    const memory = `a ${type}`
    t.same(memoriesAfter(t, script, 'layers', 'link/not/there', 'db'), [memory, memory, memory])
  })
}

for (const [what, script] of [
  ['a tmpfs', `mount -t tmpfs none layers; ${OVERLAY}`],
  ['a tmpfs with many inodes', `mount -t tmpfs -o nr_inodes=1g none layers; ${OVERLAY}`],
  [
    'a tmpfs that no path leads to',
    `mount -t tmpfs -o size=9m none layers; ${OVERLAY}; umount -l layers`,
  ],
] as const) {
  t.test(`an overlay that writes to ${what} is found`, NEEDS_MOUNTS, async (t) => {
    const memory = 'the upper layer of the overlay at the root'
    t.same(memoriesAfter(t, script, 'the root/opt/file', 'the root/new'), [memory, memory])
  })
}

t.test('a RAM disk is found by the name of its device', NEEDS_MOUNTS, async (t) => {
  // A real one would outlive the namespace. An overlay takes any name for its device.
  const script = OVERLAY.replace('overlay -o', '/dev/zram7 -o')
  t.same(memoriesAfter(t, script, 'the root/opt'), ['the RAM disk /dev/zram7'])
})

t.test('with a real disk', NEEDS_MOUNTS, async (t) => {
  const options = { skip: (await disk.whyVolatile?.('.')) ?? false }
  t.test('the overlay of a container is not reported', options, async (t) => {
    t.same(memoriesAfter(t, OVERLAY, 'the root/opt'), [undefined])
    t.same(memoriesAfter(t, `${OVERLAY}; mount -t tmpfs none layers`, 'the root/opt'), [undefined])
  })
  t.test('a partition that is mounted below an overlay is not reported', options, async (t) => {
    const script = `mount -t tmpfs none layers; ${OVERLAY}; mount --bind card "the root/opt"`
    t.same(memoriesAfter(t, script, 'the root/opt/app'), [undefined])
  })
})
