package replica

const unloading = false
