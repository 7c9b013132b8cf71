// Words the findings that a command names, although they do not fail it.

import type { Project } from '../../project/model.ts'
import type { Finding } from '../verdict/findings.ts'
import { describeFinding } from '../verdict/sentences.ts'
import type { FinalVerdict } from './fleet-look.ts'

export function remarksOf({ former, cleared, warnings }: FinalVerdict): Finding[] {
  return [...former, ...cleared, ...warnings]
}

export function describeRemark(
  finding: Finding,
  { former, cleared }: FinalVerdict,
  project: Project | undefined,
): string {
  const text = describeFinding(finding, project)
  if (cleared.includes(finding)) return `for a while, ${text}`
  if (!former.includes(finding)) return text
  // Two errors can have one code and one class, as an expired and a mistyped token do.
  return `${text}. A problem of this kind existed already, but its cause may have changed`
}
