// `lyre share`: offers files to a group, and shows who has them.

import { UsageError } from '../../../src/index.ts'
import {
  type Holder,
  publish,
  type ReadProgress,
  type Share,
} from '../../../src/services/files/index.ts'
import {
  integer,
  type NodeSettings,
  parseText,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { defaultName } from '../../shared/person.ts'
import { Recent } from '../../shared/recent.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import type { Verb } from '../../shared/verb.ts'
import { type Visit, visit } from '../../shared/visit.ts'
import { expandWildcards } from '../../shared/wildcards.ts'
import { counted } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import { Progress, sizeOf } from '../../terminal/progress.ts'

const NAME = 'public name (default user@host); a new version needs the same one'
/** How often it looks for a new version. */
const TICK_MS = 2_000
const LARGE_BYTES = 104_857_600
const NAMES_MAX = 5
/** How many peers are remembered. */
const HOLDERS_MAX = 4_096

/** The flags of `lyre share`. */
interface ShareSettings extends NodeSettings {
  /** Leave when this many peers have everything. */
  readonly count?: number
  /** The name of the offer. */
  readonly as?: string
}

/** Adds the flags of `lyre share`, and what it does. */
export function declare(verb: Verb): void {
  verb
    .argument('<file...>', 'files and folders; * and ? work in every shell')
    .option('--group <group>', 'offer them to this group', (group: string) => [parseText(group)])
    .option('--as <name>', 'its name; a later offer with this name replaces it', parseText)
    .option('--count <n>', 'end when this many peers have everything', integer(1))
  withNetwork(withJson(withName(verb, NAME))).addHelpText(
    'after',
    `
Peers get them with lyre fetch, now or later, until Ctrl-C. Those that have them
serve them too. If a file changes, the new one is offered.

Examples:
  lyre share update-1.4.tgz photos/ --group UPDATES
  lyre share *.pdf --group OPS --count 3`,
  )
  verb.performs(share)
}

function share(
  settings: ShareSettings,
  surroundings: Surroundings,
  patterns: readonly string[],
): Promise<number> {
  const { group: [group] = [], name = defaultName(), as } = settings
  const { count = Number.POSITIVE_INFINITY } = settings
  if (group === undefined) throw new UsageError('name the group that gets the files: --group GROUP')
  const paths = patterns.flatMap(expandWildcards)
  return visit({ ...settings, name, options: { want: [] } }, surroundings, async (visit) => {
    const { lyre, signal, say, complain } = visit
    lyre.on('warning', ({ code, text }) => code === 'offer-failed' && complain(clean(text), []))
    const share = await read(visit, { group, as, paths })
    await lyre.start({ signal })
    if (share.leftOut.length > 0) {
      say(`left out, because only files are shared: ${listOf(share.leftOut)}`)
    }
    say(`${describe(share)}, for ${clean(group)}. Ctrl-C ends this`)
    const report = new HolderReport(visit, share)
    let cancel = () => {}
    const tick = () => {
      report.look()
      cancel = visit.network.schedule(TICK_MS, tick)
    }
    tick()
    await new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => resolve())
      // A peer may leave as soon as it has everything, so this has to look at once.
      lyre.on('value', () => {
        if (report.look() >= count) resolve()
      })
    })
    cancel()
    report.end()
    return 0
  })
}

function describe({ files, bytes }: Share): string {
  return `${counted(files, 'file')}, ${sizeOf(bytes)}`
}

/** Reads the files. For large ones this takes a while. */
async function read(
  { lyre, network, signal, say }: Visit,
  {
    group,
    as,
    paths,
  }: { readonly group: string; readonly as: string | undefined; readonly paths: readonly string[] },
): Promise<Share> {
  const reading = new Progress(network)
  let isSaid = false
  const onProgress = (progress: ReadProgress) => {
    if (!isSaid && progress.total >= LARGE_BYTES) say(`reading ${sizeOf(progress.total)}`)
    isSaid = true
    reading.draw(progress, ['reading'])
  }
  try {
    return await publish(lyre, group, paths, { signal, name: as, onProgress })
  } finally {
    reading.clear()
  }
}

function listOf(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : ''
  return clean(names.slice(0, NAMES_MAX).join(', ')) + more
}

/** Says when the files change, when a peer has everything, and when its disk is full. */
class HolderReport {
  readonly #visit: Visit
  readonly #share: Share
  readonly #progress: Progress
  /** What was said last about each peer. */
  readonly #said = new Recent<string, { readonly state: string; readonly wasDone: boolean }>(
    HOLDERS_MAX,
  )
  #doneCount = 0
  #id: string | undefined
  #rival: string | undefined

  constructor(visit: Visit, share: Share) {
    this.#visit = visit
    this.#share = share
    this.#progress = new Progress(visit.network)
  }

  /** @returns how many peers have everything. */
  look(): number {
    this.#checkVersion()
    const { holders, bytes } = this.#share
    for (const holder of holders) this.#report(holder)
    const busy = holders.filter(({ progress }) => progress < 1)
    const sent = holders.reduce((sum, { progress }) => sum + progress * bytes, 0)
    if (busy.length === 0) {
      this.#progress.clear()
      this.#progress.restart()
    } else {
      const names = busy.map(({ peer }) => clean(peer.name)).join(', ')
      this.#progress.draw({ bytes: sent, total: holders.length * bytes }, [`to ${names}`])
    }
    return this.#doneCount
  }

  /** Says who would need more time. */
  end(): void {
    this.#progress.clear()
    for (const { peer, progress } of this.#share.holders) {
      if (progress === 1) continue
      this.#visit.say(`${clean(peer.name)} has only ${Math.floor(100 * progress)} %`)
    }
  }

  #checkVersion(): void {
    const { id, group, files, bytes, rival, name } = this.#share
    const { say, tell, complain } = this.#visit
    if (id !== this.#id) {
      this.#progress.clear()
      if (this.#id !== undefined) say(`the files have changed: ${describe(this.#share)}`)
      tell({ event: 'share', time: Date.now(), id, group, files, bytes })
      this.#id = id
      this.#doneCount = 0
    }
    if (rival !== undefined && rival.uuid !== this.#rival) {
      const who = clean(rival.name)
      complain(
        `another node called ${who} offers other files as ${clean(name)}: use --as or --name`,
      )
    }
    this.#rival = rival?.uuid
  }

  #report({ peer: { uuid, name }, progress, isDiskFull }: Holder): void {
    const state = isDiskFull ? 'full' : progress === 1 ? 'done' : 'busy'
    const key = `${this.#share.id} ${uuid}`
    const said = this.#said.get(key)
    this.#said.set(key, { state, wasDone: said?.wasDone === true || state === 'done' })
    if (said?.state === state) return
    if (state === 'done' && said?.wasDone !== true) this.#doneCount++
    const { say, tell } = this.#visit
    this.#progress.clear()
    tell({ event: 'holder', time: Date.now(), name, uuid, progress, isDiskFull })
    if (state === 'full') say(`the disk of ${clean(name)} is full: make room there, and it goes on`)
    else if (state === 'done') say(`${clean(name)} has everything`)
  }
}
