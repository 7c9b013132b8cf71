// The flag --dev, which leads a command to the network of `lyre dev`.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { devNetworkOf, isDevRunning } from './dev-folder.ts'
import { projectOf } from './project.ts'
import { SharedFlag, type Subcommand } from './subcommand.ts'

/** These commands need installed machines. */
const WITHOUT_DEV = ['install', 'deploy', 'output', 'restart']
/** The settings that choose a network. */
const REPLACED = [
  'interface',
  'port',
  'key',
  'deviceKey',
  'open',
  'connect',
  'advertise',
  'gossipBind',
  'gossipConnect',
  'mdns',
  'scan',
  'ipv6',
]

/** Adds --dev. Call it before withKey(), which would otherwise look for the user's real key. */
export function withDev(command: Command): Command {
  if (WITHOUT_DEV.includes(command.name())) return command
  command.addOption(new SharedFlag('--dev', 'use the network of lyre dev in this project'))
  return command.hook('preAction', (_, acting) => {
    if (acting !== command) return
    if (command.getOptionValue('dev')) useDevNetwork(acting as Subcommand)
    else noticeDev(acting as Subcommand)
  })
}

function noticeDev(subcommand: Subcommand): void {
  const project = projectOf(subcommand.opts(), subcommand.io)
  if (project !== undefined && isDevRunning(project)) subcommand.setOptionValue('isBesideDev', true)
}

function useDevNetwork(subcommand: Subcommand): void {
  const isTyped = (key: string): boolean => subcommand.getOptionValueSource(key) === 'cli'
  for (const option of subcommand.options) {
    const key = option.attributeName()
    if (REPLACED.includes(key) && isTyped(key))
      subcommand.error(`error: --dev and ${option.long} exclude each other.`)
  }

  const project = projectOf(subcommand.opts(), subcommand.io)
  if (project === undefined)
    subcommand.error('error: --dev needs a lyre.jsonc: run this in its folder, or add --project.')
  const network = devNetworkOf(project)
  if (!existsSync(network.networkKey))
    subcommand.error('error: --dev has no network yet: first start lyre dev in another terminal.')

  // The state folder of a variable has the maps and feeds of the real network.
  for (const key of [...REPLACED, 'state', 'remember'])
    if (!isTyped(key)) subcommand.setOptionValue(key, undefined)
  subcommand.setOptionValue('interface', [network.interface])
  subcommand.setOptionValue('port', network.beaconPort)
  subcommand.setOptionValue('key', network.networkKey)
}
