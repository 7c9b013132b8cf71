// Explains the crashes that the limits of a program's unit cause.

import { WRITE_ADVICE } from '../../project/write-advice.ts'

/** The rights for devices come from Unix groups, so `data` does not help there. */
const REFUSED_FILE = /\b(EACCES|EROFS): [a-z -]+, \w+ '(?!\/(dev|sys|proc)\/)/

/** Adds advice to the message of a crash, if the program's output shows its cause. */
export function withCrashAdvice(message: string, output: string): string {
  return REFUSED_FILE.test(output) ? `${message}. ${WRITE_ADVICE}` : message
}
