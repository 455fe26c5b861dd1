package store

const packing = false
