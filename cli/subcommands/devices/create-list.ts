// Creates a list of devices, and shows its recovery key.

import { hideSecrets } from '../../../src/index.ts'
import { initDevices } from '../../../src/libraries/devices/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { withdrawnRightsOf } from '../../../src/project/rights.ts'
import { keyFileOf } from '../../shared/key-advice.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { machineName } from '../device-list/flags.ts'

export interface NewListSettings {
  readonly key?: string
  readonly deviceKey?: string
  readonly name?: string
  readonly enforce?: true
}

/** @returns the file of the network key, and whether the list is enforced. */
export async function createList(
  { print, printJson }: VisitHooks,
  settings: NewListSettings,
  io: ProcessIo,
  project: Project | undefined,
): Promise<{ file: string; isEnforced: boolean }> {
  const { name = machineName(), enforce, deviceKey } = settings
  const file = keyFileOf(settings, io)
  const defaultRules = project === undefined || withdrawnRightsOf(project).length === 0
  const founded = await initDevices({ networkKey: file, deviceKey, name, enforce, defaultRules })

  printJson({ reply: 'init', name, file, ...founded })
  print(
    `This machine is ${name}, the owner of the list. Its own key is in ${hideSecrets(founded.deviceKey)}.`,
  )
  print(
    'Write this recovery key on paper. You need it if this machine is lost, and it is not shown again:',
  )
  print(`\n  ${founded.recoveryKey}\n`)
  return { file, isEnforced: founded.isEnforced }
}
