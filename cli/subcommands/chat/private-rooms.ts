// A private room stands among the rooms of groups, under a key that is too long for a group.

const START = '@'.repeat(256)

/** The key of a private room. */
export type PrivateRoom = `@${string}`

export function privateRoom(number: number): PrivateRoom {
  return `@${START}${number}`
}

export function isPrivateRoom(room: string | undefined): room is PrivateRoom {
  return room?.startsWith(START) === true
}
