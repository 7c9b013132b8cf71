// The entry `lyre/leaders`: one node at a time holds a role.

export {}
