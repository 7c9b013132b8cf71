// `lyre pair --invitation`, on the machine of an owner and on the invited ones.

import type { Admitted } from '../../../src/index.ts'
import {
  type AcceptOptions,
  type AdmitOptions,
  acceptInvitation,
  admitInvited,
} from '../../../src/libraries/devices/index.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { machineName } from '../device-list/flags.ts'

/** Such as `pi-1 (door, light)`. */
export function describeAdmitted({ name, roles }: Admitted): string {
  return `${name} (${roles.join(', ') || 'no role'})`
}

/**
 * Admits machines until the invitation is used up.
 * @returns 1 if the time runs out first.
 */
export async function serveInvitation(
  path: string,
  options: AdmitOptions,
  { print, printJson, warn, printError }: VisitHooks,
): Promise<number> {
  const { count, takenCount, unconfirmed } = await admitInvited(path, {
    ...options,
    onProgress(places, device) {
      const taken = `${places.takenCount} of ${places.count} places are taken`
      printJson({
        event: device ? 'joined' : 'invitation',
        time: Date.now(),
        ...places,
        ...(device && { name: device.name, device }),
      })
      print(
        device
          ? `${describeAdmitted(device)} is a device now: ${taken}.`
          : `Waiting for the invited machines: ${taken}.`,
      )
    },
    onFailure: ({ message }) => warn(`a machine was not admitted: ${message}`),
  })

  if (takenCount >= count && unconfirmed.length === 0) return 0
  const open = unconfirmed.length === 0 ? '' : `, and ${unconfirmed.join(', ')} did not finish`
  printError(
    `the time is over: ${takenCount} of ${count} places are taken${open}. Run this again for the others`,
  )
  return 1
}

/** Waits until this machine is admitted. */
export async function acceptInvited(
  path: string,
  {
    name = machineName(),
    ...options
  }: Omit<AcceptOptions, 'name'> & { readonly name: string | undefined },
  { print, printJson, warn, network }: VisitHooks,
): Promise<number> {
  const cancel = network.schedule(3_000, () =>
    print('Waiting until an owner runs lyre pair --invitation.'),
  )
  const accepting = acceptInvitation(path, {
    ...options,
    name,
    onFailure: ({ message }) => warn(message),
  })
  const device = await accepting.finally(cancel)
  printJson({ event: 'paired', time: Date.now(), file: options.networkKey, device })
  print(
    `This machine is the device ${describeAdmitted(device)}. Programs that started before it was admitted need a restart.`,
  )
  return 0
}
