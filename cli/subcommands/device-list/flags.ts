// The flags that the subcommands about devices share.

import { hostname } from 'node:os'
import type { Command } from 'commander'
import { TEXT_OPTIONS } from '../../../src/node/options/flag-options.ts'
import {
  type NodeSettings,
  parseText,
  type WaitSettings,
  withJson,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import { commaSeparated, NodeFlag } from '../../shared/subcommand.ts'

/** The flags of a subcommand that reads or changes the list through a node. */
export interface ListSettings extends NodeSettings, WaitSettings {}

/** The flags of withDescription(). */
export interface DescriptionSettings {
  readonly role?: readonly string[]
  readonly node?: readonly string[]
}

const CONFIRM_MS = 5_000

/** Adds --wait, --json and the flags of the network. */
export function withList(command: Command, ms = CONFIRM_MS): Command {
  return withNetwork(withJson(withWait(command, 'how long to wait for other devices', { ms })))
}

/**
 * Adds --role and --node.
 * @param prefix is prepended to their help texts.
 */
export function withDescription(command: Command, prefix = ''): Command {
  return command
    .option(
      '--role <role>',
      `${prefix}a role of the device, or several with commas`,
      commaSeparated(parseText),
    )
    .option(
      '--node <name>',
      `${prefix}a name that its nodes may have, or several with commas`,
      commaSeparated(parseText),
    )
}

/** Adds --device-key, for a subcommand without the flags of the network. */
export function withDeviceKey(command: Command): Command {
  return command.addOption(new NodeFlag(TEXT_OPTIONS.deviceKey))
}

/** The host name, reduced to the characters that a device name allows. */
export function machineName(): string {
  const [label = ''] = hostname().split('.')
  return label.replace(/[^\p{L}\p{N}_-]+/gu, '-').replace(/^[_-]+/, '') || 'machine'
}
