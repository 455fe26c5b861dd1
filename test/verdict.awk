# Copies the output of make test, numbers its packages, and ends it with a verdict.
# The variable all is the number of packages, and the last line of the input is "exit CODE SECONDS".
/^exit [0-9]+ [0-9]+$/ { code = $2; seconds = $3; next }
/^--- FAIL: / { tests = tests (tests == "" ? "" : "|") $3 }
/^(ok|FAIL) *\t/ {
	printf "[%2d/%d] ", ++done, all
	cached += /\(cached\)/
	if ($1 == "FAIL") {
		failed++
		replay = replay "  go test -short " ($2 ~ /products$/ ? "-tags system " : "") (tests == "" ? "" : "-run '" tests "' ") $2 "\n"
	}
	tests = ""
}
{ print; fflush() }
END {
	if (code == "0" && done == all) {
		printf "\nPASS: all %d packages in %d s", all, seconds
		print (cached ? "; " cached " of them had not changed since they last passed." : ".")
		exit 0
	}
	printf "\nFAIL: %d of %d packages have failed", failed, all
	print (done < all ? ", and " (all - done) " have not run." : ".")
	if (failed) printf "To repeat the failures:\n%s", replay
	exit 1
}
