// Brings the rules of a project file into the list of devices, before code that needs them.

import { type Lyre, UsageError } from '../../index.ts'
import { missingRules } from '../../project/list-differences.ts'
import type { Project } from '../../project/model.ts'
import { formatRule } from '../../project/rights.ts'
import { listingOf } from '../common/device-listing.ts'
import { isOwner, saveRules, showChanges } from '../laptop/device-list.ts'
import type { Mesh, Operator } from '../laptop/operator.ts'
import { ownerAdvice } from '../plan/key-advice.ts'

/** @throws UsageError if programs would lack rights that this computer cannot give them. */
export function refuseWithoutRules(lyre: Lyre, project: Project): void {
  const listing = listingOf(lyre)
  const rules = listing?.isEnforced ? missingRules(project, listing).map(formatRule) : []
  if (listing === undefined || rules.length === 0 || isOwner(lyre)) return
  throw new UsageError(
    `nothing is deployed, because the list of devices lacks rules: ${rules.join(', ')}. ${ownerAdvice(project, listing)}. To send only the code, add --code-only`,
  )
}

/** Adds the missing rules. A computer that is no owner only warns of them. */
export async function addRules(mesh: Mesh, operator: Operator, project: Project): Promise<void> {
  const listing = listingOf(mesh.lyre)
  const added = listing ? missingRules(project, listing).map(formatRule) : []
  if (listing === undefined || added.length === 0) return

  if (!isOwner(mesh.lyre)) {
    mesh.warn(
      `the list of devices lacks rules: ${added.join(', ')}. ${ownerAdvice(project, listing)}`,
    )
    return
  }
  showChanges(mesh, project, { added })
  await operator.consent('change the list of devices')
  await saveRules(mesh, project)
}
