// The flags of `lyre leader` and its subcommands.

import { type Command, InvalidArgumentError } from 'commander'
import {
  parseDuration,
  parseText,
  withJson,
  withMetrics,
  withMinimumWait,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { withPeerFilter } from '../../shared/peer-flags.ts'
import { commaSeparated, SharedFlag, type Subcommand } from '../../shared/subcommand.ts'
import { castVotes } from './election.ts'
import { listLeaders } from './list.ts'
import { runWhileLeader } from './run.ts'
import { sweep, watch } from './watchdog.ts'

const LEASE_MIN_MS = 1_000
const LEASE_MAX_MS = 3_600_000
const RUN = 'lyre leader run pump --voters a,b,c --name a --state lyre -- ./pump.sh'
const VOTE = 'lyre leader vote pump --voters a,b,c --name c --state lyre'

/** Adds the subcommands of `lyre leader`. */
export function declare(subcommand: Subcommand): void {
  subcommand.helpCommand(false).addHelpText(
    'after',
    `
A leader needs more than half of the voters. So with two machines, a third one
has to vote, or else nobody takes over.

Examples:
  ${RUN}
  ${VOTE}
  lyre leader list`,
  )

  const run = subcommand
    .command('run')
    .description('run a command while this node holds a role') as Subcommand
  withRole(run, 'the names of the voters: a,b,c; or none')
    .argument('<command...>', 'the program and its arguments, after --')
    .addHelpText(
      'after',
      `
The command starts each time this node is elected, with the number of the term
in LYRE_TERM, and the name of the node in LYRE_LEADER. It does not inherit this
node's LYRE_STATE. When the node loses the role, the command and all that it
has started get SIGTERM, and SIGKILL before another node can lead.
If the command ends by itself, the node resigns, and exits with the same code.

A node whose --name is one of the voters also votes, and needs --state. With
--voters none, each side of a broken network has a leader.

Examples:
  ${RUN}
  lyre leader run clock --voters none -- node clock.js`,
    )
  run.setAction(runWhileLeader)

  const vote = subcommand
    .command('vote')
    .description('vote on a role, and never hold it') as Subcommand
  withRole(vote, 'the names of the voters: a,b,c').addHelpText(
    'after',
    `
It needs --state, and a --name that is one of the voters. It runs until Ctrl-C.

Examples:
  ${VOTE}`,
  )
  vote.setAction(castVotes)

  const list = subcommand
    .command('list')
    .description('list roles, leaders and missing voters') as Subcommand
  withPeerFilter(list, 'roles of', { prefix: ['leader'] })
  withMinimumWait(list, ['leader'])
  withNetwork(withJson(withName(list))).addHelpText(
    'after',
    `
Examples:
  lyre leader list
  lyre leader list --json | jq -r ".roles[].leader.name"`,
  )
  list.setAction(listLeaders)

  const watchdog = subcommand.command('watchdog', { hidden: true }) as Subcommand
  watchdog.setAction(watch)
  const sweeper = subcommand.command('sweep', { hidden: true }) as Subcommand
  sweeper.argument('<mark>').argument('<pid>').setAction(sweep)
}

function withRole(subcommand: Subcommand, voters: string): Command {
  subcommand
    .argument('<role>', 'what the leader does, such as pump', parseText)
    .addOption(flag('--voters <names>', voters, commaSeparated(parseText)))
    .addOption(
      flag('--lease <duration>', 'how long voters back a silent leader (default 5s)', parseLease),
    )
  return withNetwork(withJson(withMetrics(withName(subcommand))))
}

/** A flag with one variable for all subcommands of `lyre leader`, such as LYRE_LEADER_VOTERS. */
function flag<Value>(
  flags: string,
  what: string,
  parse: (text: string, previous: Value | undefined) => Value,
): SharedFlag {
  return new SharedFlag(flags, what, ['leader']).argParser(parse)
}

function parseLease(text: string): number {
  const ms = parseDuration(text)
  if (ms >= LEASE_MIN_MS && ms <= LEASE_MAX_MS) return ms
  throw new InvalidArgumentError('It has to be a duration from 1s to 1h.')
}
