// What each kind of finding does to each command. `npm run tables` makes a page of this file.

import { type Finding, type Kind, thereBefore } from './findings.ts'

/**
 * - `new`: fails, but only warns if the first look of the command has had the finding too.
 * - `note`: warns, unless that look has had the finding too.
 * - `late`: warns, after the command has waited for it to clear.
 */
export type Consequence = 'fail' | 'new' | 'note' | 'late' | 'warn' | 'none'

/**
 * `turn` is the check of one machine over ssh, before the next one begins. `install` is the check
 * after the last one. `sim` judges the simulated machines of a project.
 */
export const COMMANDS = ['status', 'deploy', 'codeOnly', 'back', 'install', 'turn', 'sim'] as const
export type Command = (typeof COMMANDS)[number]

/**
 * How long a finding may last before it counts. A machine needs `short` to announce what an update
 * has changed. A program gets `long` to recover from the restarts of its peers.
 */
export type Patience = 'none' | 'short' | 'long'

type Row = readonly [
  status: Consequence,
  deploy: Consequence,
  codeOnly: Consequence,
  back: Consequence,
  install: Consequence,
  turn: Consequence,
  sim: Consequence,
  patience: Patience,
]

export const TABLE: Readonly<Record<Kind, Row>> = {
  /** A machine of the project file is not here. */
  'machine-absent': ['fail', 'fail', 'fail', 'fail', 'none', 'none', 'none', 'none'],
  /** A machine that was just installed is not found in the network. */
  'machine-unfound': ['none', 'none', 'none', 'none', 'fail', 'fail', 'none', 'long'],
  /** A machine runs the application, and is not in the project file. */
  'machine-unlisted': ['warn', 'warn', 'warn', 'none', 'none', 'none', 'none', 'none'],
  /** Another machine has the name of one that was just installed. */
  'name-taken': ['none', 'none', 'none', 'none', 'fail', 'fail', 'none', 'long'],
  /** The node of a program that was just installed is not found, and its code shows why. */
  'node-hidden': ['none', 'none', 'none', 'none', 'fail', 'fail', 'none', 'long'],
  /** That node is not found, without a known cause. A program may start it only now and then. */
  'node-unseen': ['none', 'none', 'none', 'none', 'late', 'late', 'none', 'long'],
  /** A program of the project does not tell its status. */
  'no-answer': ['fail', 'fail', 'fail', 'warn', 'fail', 'fail', 'fail', 'long'],
  /** Some nodes may not have been seen. */
  incomplete: ['fail', 'new', 'new', 'warn', 'none', 'none', 'none', 'long'],

  /** A machine has other settings than the project file. */
  'settings-differ': ['fail', 'fail', 'warn', 'none', 'none', 'none', 'none', 'short'],
  /** The settings of a machine cannot be compared. */
  'settings-unknown': ['warn', 'warn', 'warn', 'none', 'none', 'none', 'none', 'none'],
  /** The enforced list of devices lacks a rule of the project file. */
  'rights-missing': ['fail', 'fail', 'warn', 'warn', 'none', 'none', 'none', 'short'],
  /** The list of devices gives a right that the project file does not. */
  'rights-surplus': ['warn', 'warn', 'warn', 'warn', 'none', 'none', 'none', 'none'],
  /** The machines run different code, and no rollout is under way. */
  'code-differs': ['fail', 'fail', 'fail', 'warn', 'warn', 'none', 'none', 'short'],
  /** The machines run different versions, whose code cannot be compared. */
  'code-unknown': ['warn', 'warn', 'warn', 'none', 'warn', 'none', 'none', 'none'],
  /** Somebody has changed the code on a machine by hand. */
  'code-edited': ['fail', 'fail', 'fail', 'fail', 'fail', 'fail', 'none', 'short'],
  /** An updater of 0.7 or earlier tells neither crashes nor the ids of secrets. */
  'updater-outdated': ['warn', 'warn', 'warn', 'none', 'none', 'none', 'none', 'none'],

  /** A program has crashed in the active version. */
  crashed: ['warn', 'new', 'new', 'none', 'new', 'new', 'fail', 'none'],
  /**
   * A program has crashed in another version, before the turn of its machine, or at a first
   * install.
   */
  'crashed-earlier': ['warn', 'none', 'none', 'none', 'none', 'none', 'none', 'none'],
  /** An updater reports a problem, such as a program that does not run or is in a crash loop. */
  'machine-problem': ['fail', 'new', 'new', 'warn', 'new', 'new', 'none', 'long'],
  /** A program of the project has a problem, of any code that has no row of its own. */
  problem: ['fail', 'new', 'new', 'warn', 'new', 'none', 'fail', 'long'],
  /** A program reports that a peer is missing, or restarts again and again. */
  aftermath: ['fail', 'new', 'new', 'warn', 'new', 'none', 'none', 'long'],
  /** A program has lost data within the last minute. */
  loss: ['fail', 'new', 'new', 'warn', 'new', 'none', 'none', 'long'],
  /** A program has lacked a right. No wait mends that, although the report ends after a minute. */
  refused: ['fail', 'new', 'warn', 'warn', 'new', 'none', 'fail', 'none'],
  /**
   * A program has a problem, while programs that it may need are not installed yet, or not
   * simulated.
   */
  'early-problem': ['fail', 'warn', 'warn', 'warn', 'warn', 'none', 'warn', 'none'],
  /** A program has lost data, but none in the last minute. Restarts can cause that. */
  'past-loss': ['fail', 'warn', 'warn', 'warn', 'warn', 'none', 'none', 'none'],
  /**
   * A node of the project reports a warning, such as a crash within the last day, or it misses a
   * program that its machine no longer has.
   */
  warning: ['warn', 'note', 'note', 'none', 'warn', 'none', 'none', 'none'],
  /** A node or a device that is no part of the project has a problem, or is missing. */
  'foreign-problem': ['fail', 'warn', 'warn', 'none', 'none', 'none', 'none', 'none'],

  /** A secret has changed on this computer, and a machine lacks the new value. */
  'secret-unsent': ['warn', 'fail', 'warn', 'none', 'none', 'none', 'none', 'short'],
  /**
   * This computer has never found its value of a secret on a machine, nor chosen to keep another.
   */
  'secret-unconfirmed': ['warn', 'warn', 'none', 'none', 'warn', 'none', 'none', 'none'],
  /** The copies of a program have different values for a secret. */
  'secret-differs': ['warn', 'warn', 'warn', 'none', 'warn', 'none', 'none', 'none'],
}

/** The findings of a look, sorted by what they do to a command. */
export interface Verdict {
  readonly failures: readonly Finding[]
  /** They would be failures, but were there before the command. */
  readonly former: readonly Finding[]
  readonly warnings: readonly Finding[]
}

export function consequenceOf({ kind }: Pick<Finding, 'kind'>, command: Command): Consequence {
  return TABLE[kind][COMMANDS.indexOf(command)] as Consequence
}

export function patienceOf({ kind }: Pick<Finding, 'kind'>): Patience {
  return TABLE[kind][7]
}

/** @param before the findings of the command's first look. */
export function judge(
  findings: readonly Finding[],
  command: Command,
  before: readonly Finding[] = [],
): Verdict {
  const having = (...wanted: Consequence[]): Finding[] =>
    findings.filter((one) => wanted.includes(consequenceOf(one, command)))
  const old = thereBefore(having('new', 'note'), before)
  const former = having('new').filter((one) => old.includes(one))
  const failures = having('fail', 'new').filter((one) => !former.includes(one))
  return {
    failures,
    former,
    warnings: having('late', 'warn', 'note').filter((one) => !old.includes(one)),
  }
}
