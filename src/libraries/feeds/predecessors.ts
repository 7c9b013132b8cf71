// Asks holders which entries earlier readers of this name have handled, so that a reader with a new
// SD card does not carry out their commands again.
// Spec: feeds.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import { FEED_PREFIX, type Handled, type HeldLog } from '../../../protocol/feeds/feeds.ts'
import type { BranchPosition } from '../../../protocol/feeds/history-comparison.ts'
import { awaitAnswers, ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import type { FetchDriver } from './fetch-driver.ts'
import type { Member } from './peer-links.ts'

/** How long a reader waits for answers before it goes on with a warning. */
const ANSWER_MS = 20_000
/** How long it waits for answers that can only lead to a warning. */
const BRIEF_ANSWER_MS = 2_000
/** Skipped entries are reported after this pause, so that one warning has the whole count. */
const REPORT_MS = 1_000
const ORIGINS_MAX = 16

/** The answers for one origin, each with the key of its sender. */
type Answers = Map<Uuid, Handled & Pick<Member, 'key'>>

/** What holders know about the readers of this name in one origin. */
export interface EarlierProgress {
  readonly branchPositions: readonly BranchPosition[]
  /** The names of the nodes that may know more, and have not answered. */
  readonly missing: readonly string[]
}

/** The earlier readers with the name of this node, as one call of read() learns of them. */
export class Predecessors {
  readonly #context: FeedContext
  readonly #fetchDriver: FetchDriver
  readonly #answers = new RecentMap<string, Answers>(ORIGINS_MAX)
  readonly #closing = new AbortController()
  readonly #reportTimer: ResettableTimer
  #search: 'running' | 'ended' | undefined
  #unreportedCount = 0

  constructor(context: FeedContext, fetchDriver: FetchDriver) {
    this.#context = context
    this.#fetchDriver = fetchDriver
    this.#reportTimer = new ResettableTimer(context.clock, () => this.report())
    fetchDriver.onHandled = (answer, { uuid, key }) => {
      if (answer.name !== context.links.self.name) return
      this.#answers.get(answer.origin)?.set(uuid, { ...answer, key })
    }
  }

  /**
   * Asks the nodes that have not answered yet, and waits for them (feeds.md, section 10).
   * @returns undefined if all holders have left or are silent, so that the entries must wait.
   */
  async progressIn({ origin, writer }: HeldLog): Promise<EarlierProgress | undefined> {
    const { links } = this.#context
    const { answers, asked } = await this.#ask(origin, ANSWER_MS, (answers) => {
      if (missingIn(answers, writer).length === 0) return true
      if (this.#search === undefined) void this.#searchForNodes()
      return this.#search === 'ended'
    })

    const silent = [...asked].filter(({ uuid, isTransient }) => !isTransient && !answers.has(uuid))
    const holders = [links.self, ...links.members].filter((it) => this.#holds(it, origin))
    if (silent.length > 0 && holders.every((it) => silent.includes(it))) return undefined
    const branchPositions = [...answers.values()].flatMap((answer) => answer.branchPositions)
    return { branchPositions, missing: missingIn(answers, writer) }
  }

  /** What the present nodes know. It waits only briefly, and does not search for others. */
  async knownIn(origin: string): Promise<BranchPosition[]> {
    const { answers } = await this.#ask(origin, BRIEF_ANSWER_MS, () => true)
    return [...answers.values()].flatMap((answer) => answer.branchPositions)
  }

  /** The reader has skipped an entry that an earlier one has handled. */
  handleSkip(): void {
    this.#unreportedCount++
    this.#reportTimer.set(this.#context.clock.now() + REPORT_MS)
  }

  /**
   * Reports the entries that were skipped after the last report.
   * @param missing the nodes that have not said whether the next entry was delivered before.
   */
  report(missing: readonly string[] = []): void {
    const { reports, links } = this.#context
    const { name } = links.self
    if (this.#unreportedCount > 0) reports.handleAlreadyDelivered(name, this.#unreportedCount)
    this.#unreportedCount = 0
    if (missing.length > 0) reports.handleMayRepeat(name, missing)
  }

  close(): void {
    this.#closing.abort()
    this.#reportTimer.close()
    this.report()
  }

  /** Waits until the present nodes have answered, and their answers are enough. */
  async #ask(
    origin: string,
    timeoutMs: number,
    isEnough: (answers: Answers) => boolean,
  ): Promise<{ answers: Answers; asked: Set<Member> }> {
    const { links } = this.#context
    const answers: Answers = this.#answers.get(origin) ?? new Map()
    this.#answers.set(origin, answers)

    // A node that has connected again is a new member, and is asked again.
    const asked = new Set<Member>()
    await this.#fetchDriver.pause(timeoutMs, () => {
      const awaited = this.#membersToAsk(origin).filter(({ uuid }) => !answers.has(uuid))
      for (const member of awaited.filter((it) => !asked.has(it))) {
        asked.add(member)
        links.send(member.uuid, { type: 'query', origin, name: links.self.name })
      }
      return awaited.length === 0 && isEnough(answers)
    })
    return { answers, asked }
  }

  #membersToAsk(origin: string): Member[] {
    const { links, accessControl } = this.#context
    const keeps = ({ uuid, isKeeper }: Member): boolean =>
      isKeeper && (uuid === links.self.uuid || accessControl.isKeeper(uuid))
    return [links.self, ...links.members].filter((it) => this.#holds(it, origin) || keeps(it))
  }

  #holds({ uuid }: Member, origin: string): boolean {
    return this.#fetchDriver.scheduler.roleOf(uuid, origin) !== undefined
  }

  async #searchForNodes(): Promise<void> {
    const { scope, reports } = this.#context
    this.#search = 'running'
    await awaitAnswers(scope.lyre, groupOfChannel(FEED_PREFIX + reports.feed), this.#closing.signal)
    this.#search = 'ended'
    this.#fetchDriver.proceed()
  }
}

/** The writer if it has not answered, or else those of its keepers that have not. */
function missingIn(answers: Answers, writer: string): string[] {
  const all = [...answers.values()]
  if (!all.some(({ isWriter }) => isWriter)) return [writer]
  return all.flatMap(({ keepers }) => keepers).filter((it) => !all.some(({ key }) => key === it))
}
