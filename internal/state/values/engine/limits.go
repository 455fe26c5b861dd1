package engine

import "time"

const (
	// entryOverhead is what an entry takes in a buffer besides its id and value, with room to spare.
	entryOverhead = 128

	// garbageRatio is the part of the blob files that may be dropped values. Above it Pebble rewrites
	// the emptiest files, one at a time.
	garbageRatio = 0.1
	// On a disk that is nearly full, dropped values may take one garbageRoomPart of the room that is left.
	// garbageRatioMin keeps each of them from causing a rewrite.
	garbageRoomPart = 16
	garbageRatioMin = 0.01
	// Blob files are merged once there are more than mergeFilesMin, with less than a mergePart of a buffer
	// on average. Otherwise each value that outlives its neighbours could keep a file.
	mergeFilesMin = 64
	mergePart     = 16

	// Pebble adds the values that a table refers to to its size, though a compaction only writes the
	// ids. So the tables and the first level are larger than usual, and L0 has more overlapping tables.
	tableBytes     = 64 << 20
	baseLevelBytes = 512 << 20
	l0Depth        = 8
	// manifestBytes is the size at which the MANIFEST starts again. Open reads it three times.
	manifestBytes = 1 << 20

	// Reads are in order if they skip at most readGapMax. readAheadMax is enough to keep a disk busy.
	readGapMax   = 64 << 10
	readAheadMax = 1 << 20

	// checkedBlockMin is the size of a block in which Pebble would search for a flipped bit for 0.2 s.
	checkedBlockMin = 16 << 10

	// gonePause is how often a directory that is gone is looked for. One of pinsPart of the open files keeps values readable then.
	gonePause = time.Second
	pinsPart  = 4
	// renewalsMax is how often one call may meet damage, before the disk counts as broken.
	renewalsMax = 3
	// faultsMax is the most damaged blocks that are told apart.
	faultsMax = 1 << 14

	// Below smallMemory, the process cannot spare what malloc keeps. Returning that makes large reads slower.
	smallMemory = 32 << 20

	// FilesMin is the lowest Config.Files. Of these, ownFiles are directories, the lock, the MANIFEST,
	// and the files of a flush and a compaction.
	FilesMin = 32
	ownFiles = 16
)
