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

/** A cell that a row leaves out is `none`. */
interface Row extends Readonly<Partial<Record<Command, Consequence>>> {
  readonly patience?: Patience
}

export const TABLE: Readonly<Record<Kind, Row>> = {
  /** A machine of the project file is not found in the network. */
  'machine-absent': { status: 'fail', deploy: 'fail', codeOnly: 'fail', back: 'fail' },
  /** A machine that was just installed is not found in the network. */
  'machine-unfound': { install: 'fail', turn: 'fail', patience: 'long' },
  /** A machine runs the application, and is not in the project file. */
  'machine-unlisted': { status: 'warn', deploy: 'warn', codeOnly: 'warn' },
  /** Another machine has the name of one that was just installed. */
  'name-taken': { install: 'fail', turn: 'fail', patience: 'long' },
  /** The node of a program that was just installed is not found, and its source code shows why. */
  'node-hidden': { install: 'fail', turn: 'fail', patience: 'long' },
  /** The node of such a program is not found, for no known reason. It might start only later. */
  'node-unseen': { install: 'late', turn: 'late', patience: 'long' },
  /** A program of the project does not report its status. */
  'no-answer': {
    status: 'fail',
    deploy: 'fail',
    codeOnly: 'fail',
    back: 'warn',
    install: 'fail',
    turn: 'fail',
    sim: 'fail',
    patience: 'long',
  },
  /** The search for nodes was incomplete. */
  incomplete: { status: 'fail', deploy: 'new', codeOnly: 'new', back: 'warn', patience: 'long' },

  /** A machine has settings that differ from the project file. */
  'settings-differ': { status: 'fail', deploy: 'fail', codeOnly: 'warn', patience: 'short' },
  /** The settings of a machine cannot be compared. */
  'settings-unknown': { status: 'warn', deploy: 'warn', codeOnly: 'warn' },
  /** The list of devices is enforced, and lacks a right that the project file gives. */
  'rights-missing': {
    status: 'fail',
    deploy: 'fail',
    codeOnly: 'warn',
    back: 'warn',
    patience: 'short',
  },
  /** The list of devices gives a right that the project file does not. */
  'rights-surplus': { status: 'warn', deploy: 'warn', codeOnly: 'warn', back: 'warn' },
  /** The machines run different code, and no rollout is under way. */
  'code-differs': {
    status: 'fail',
    deploy: 'fail',
    codeOnly: 'fail',
    back: 'warn',
    install: 'warn',
    patience: 'short',
  },
  /** The machines run different versions, whose code cannot be compared. */
  'code-unknown': { status: 'warn', deploy: 'warn', codeOnly: 'warn', install: 'warn' },
  /** The code on a new SD card differs from that of the other machines, which are all present. */
  'replacement-differs': { install: 'fail', patience: 'short' },
  /** Somebody has changed the code on a machine by hand. */
  'code-edited': {
    status: 'fail',
    deploy: 'fail',
    codeOnly: 'fail',
    back: 'fail',
    install: 'fail',
    turn: 'fail',
    patience: 'short',
  },

  /** A program has crashed in the active version. */
  crashed: {
    status: 'warn',
    deploy: 'new',
    codeOnly: 'new',
    install: 'new',
    turn: 'new',
    sim: 'fail',
  },
  /**
   * A program has crashed in another version, or before the command reached its machine. Or it has
   * crashed during the first install of its machine, which prints a warning of its own.
   */
  'crashed-earlier': { status: 'warn' },
  /** An updater reports a problem, such as a program that does not run or is in a crash loop. */
  'machine-problem': {
    status: 'fail',
    deploy: 'new',
    codeOnly: 'new',
    back: 'warn',
    install: 'new',
    turn: 'new',
    patience: 'long',
  },
  /** A program of the project has a problem that no other row describes. */
  problem: {
    status: 'fail',
    deploy: 'new',
    codeOnly: 'new',
    back: 'warn',
    install: 'new',
    sim: 'fail',
    patience: 'long',
  },
  /** A program reports that a peer is missing, or that a peer keeps restarting. */
  aftermath: {
    status: 'fail',
    deploy: 'new',
    codeOnly: 'new',
    back: 'warn',
    install: 'new',
    patience: 'long',
  },
  /** A program has lost data within the last minute. */
  loss: {
    status: 'fail',
    deploy: 'new',
    codeOnly: 'new',
    back: 'warn',
    install: 'new',
    patience: 'long',
  },
  /** A program was refused within the last minute, because it lacks a right. */
  refused: {
    status: 'fail',
    deploy: 'new',
    codeOnly: 'warn',
    back: 'warn',
    install: 'new',
    sim: 'fail',
  },
  /**
   * A program has a problem, while programs that it may need are not installed yet, or not
   * simulated.
   */
  'early-problem': {
    status: 'fail',
    deploy: 'warn',
    codeOnly: 'warn',
    back: 'warn',
    install: 'warn',
    sim: 'warn',
  },
  /** A program has lost data, but none in the last minute. Restarts can cause that. */
  'past-loss': { status: 'fail', deploy: 'warn', codeOnly: 'warn', back: 'warn', install: 'warn' },
  /**
   * A node of the project reports a warning, such as a crash within the last day. Or it reports a
   * peer as missing, but you have removed that program from its machine.
   */
  warning: { status: 'warn', deploy: 'note', codeOnly: 'note', install: 'warn' },
  /**
   * A node outside the project has a problem. Or such a node or device is missing, although its
   * peers or the list of devices expect it.
   */
  'foreign-problem': { status: 'fail', deploy: 'warn', codeOnly: 'warn' },

  /** A secret has changed on this computer, and a machine lacks the new value. */
  'secret-unsent': { status: 'warn', deploy: 'fail', codeOnly: 'warn', patience: 'short' },
  /**
   * A machine may have a different value for a secret than this computer, and you have not answered
   * [the question](project.md#secrets) of which one counts.
   */
  'secret-unconfirmed': { status: 'warn', deploy: 'warn', install: 'warn' },
  /** The copies of a program have different values for a secret. */
  'secret-differs': { status: 'warn', deploy: 'warn', codeOnly: 'warn', install: 'warn' },
}

/** The findings of a look, sorted by what they do to a command. */
export interface Verdict {
  readonly failures: readonly Finding[]
  /** They would be failures, but were there before the command. */
  readonly former: readonly Finding[]
  readonly warnings: readonly Finding[]
}

export function consequenceOf({ kind }: Pick<Finding, 'kind'>, command: Command): Consequence {
  return TABLE[kind][command] ?? 'none'
}

export function patienceOf({ kind }: Pick<Finding, 'kind'>): Patience {
  return TABLE[kind].patience ?? 'none'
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
