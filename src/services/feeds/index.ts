// The entry `lyre/feeds`: messages that survive restarts and absent readers.

export {}
