# Turns the output of go build -v into the progress of make demo. The variable all is the number of packages.
# On a terminal, one line is rewritten. Elsewhere each tenth of the packages gets a line.
/[ :]/ { # a message, not the name of a package
	if (unended) print ""
	unended = 0
	print
	fflush()
	next
}
{
	done++
	if (terminal) {
		printf "\r%d of %d packages ", done, all
		unended = 1
	} else if (int(done * 10 / all) > int((done - 1) * 10 / all)) {
		printf "%d of %d packages\n", done, all
	}
	fflush()
}
END { if (unended) print "" }
