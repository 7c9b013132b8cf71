// Explains the crashes that the limits of a program's unit cause.

/** The rights for devices come from Unix groups, so `data` does not help there. */
const REFUSED_FILE = /\b(EACCES|EROFS): [a-z -]+, \w+ '(?!\/(dev|sys|proc)\/)/

/** A sentence with a space after it, or an empty text if the program's output needs no advice. */
export function adviceForCrash(output: string): string {
  return REFUSED_FILE.test(output)
    ? 'A program can write only to its state folder and to the paths of "data" or --data. '
    : ''
}
