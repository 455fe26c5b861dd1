package sim

// In a browser all worlds are controlled by scenes and readers, and the faults of seeds
// would be a thirtieth of the download.
const weather = false
